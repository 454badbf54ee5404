using System.Buffers.Binary;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>The HTTP/2 and HPACK rules for client input, by section, and whether a violation ends the stream or the connection.</summary>
/// <remarks>
/// Error codes: 1 protocol, 3 flow control, 5 stream closed, 6 frame size, 9 compression. Where the RFC asks for the end of a stream, the others go
/// on. docs/reference/grpc-servers.md lists the rules that this server does not enforce.
/// </remarks>
internal static class ProtocolRules
{
    public const string Fine = "";

    private const byte Data = 0, Headers = 1, Priority = 2, Reset = 3, Settings = 4, Push = 5, Ping = 6, GoAway = 7, Window = 8, Continuation = 9;
    private const byte End = 1, Ack = 1, EndHeaders = 4, Padded = 8, HasPriority = 0x20;

    /// <summary>Headers of a call that is answered once its request arrives.</summary>
    public static readonly byte[] Range = Head("/etcdserverpb.KV/Range");

    private static readonly byte[] _watch = Head("/etcdserverpb.Watch/Watch"), _trailer = Field("x", "1");       // a call that stays open
    private static readonly byte[] _open = Frame(Headers, EndHeaders, 1, _watch), _halfClosed = Frame(Headers, EndHeaders | End, 1, _watch);
    private static readonly byte[] _closed = [.. _open, .. Frame(Reset, 0, 1, Number(8))];

    /// <summary>The cases by section and subject: the frames to send, and the expected result as <see cref="RawHttp2.SendAsync"/> formats it.</summary>
    public static readonly Dictionary<string, (string Ended, byte[] Sent)> All = new()
    {
        ["RFC 9113, 4.1: an unknown type is ignored"] = (Fine, [.. Frame(0x16, 0xff, 0, new byte[8]), .. _open, .. Frame(0x16, 0, 1, [])]),
        ["4.1: undefined flags are ignored"] = (Fine, Frame(Settings, 0x7e, 0, [])),
        ["4.1: the highest bit of a stream's number is ignored"] = (Fine, Frame(Window, 0, int.MinValue, Number(1))),
        ["4.2: the longest frame"] = (Fine, [.. _open, .. Frame(Data, 0, 1, [0, 0, 0, 0xff, 0, .. new byte[16_379]])]),
        ["4.2: a longer one"] = ("goaway 6", [.. _open, .. Frame(Data, 0, 1, new byte[16_385])]),
        ["4.2: a longer head"] = ("goaway 6", Frame(Headers, EndHeaders, 1, new byte[16_385])),
        ["4.3.1: a new size of the table before and behind a call"] =
            (Fine, [.. Frame(Settings, 0, 0, [0, 1, .. Number(0)]), .. _open, .. Frame(Settings, 0, 0, [0, 1, .. Number(65_536)])]),
        ["4.3: a head that is no HPACK"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0x40])),
        ["4.3: another frame within a head"] = ("goaway 1", [.. Frame(Headers, 0, 1, Range), .. Frame(Priority, 0, 1, new byte[5])]),
        ["4.3: another head within a head"] = ("goaway 1", [.. Frame(Headers, 0, 1, Range), .. Frame(Headers, EndHeaders, 3, Range)]),
        ["4.3: an unknown frame within a head"] = ("goaway 1", [.. Frame(Headers, 0, 1, Range), .. Frame(0x16, 0, 0, [])]),

        ["5.1: DATA before HEADERS"] = ("goaway 1", Frame(Data, End, 1, [0])),
        ["5.1: RST_STREAM before HEADERS"] = ("goaway 1", Frame(Reset, 0, 1, Number(8))),
        ["5.1: WINDOW_UPDATE before HEADERS"] = ("goaway 1", Frame(Window, 0, 1, Number(8))),
        ["5.1: CONTINUATION before HEADERS"] = ("goaway 1", Frame(Continuation, EndHeaders, 1, Range)),
        ["5.1: PRIORITY before HEADERS"] = (Fine, Frame(Priority, 0, 1, new byte[5])),
        ["5.1: DATA behind the end of a request"] = ("reset 1 5", [.. _halfClosed, .. Frame(Data, End, 1, [0])]),
        ["5.1: HEADERS behind the end of a request"] = ("reset 1 5", [.. _halfClosed, .. Frame(Headers, EndHeaders | End, 1, _trailer)]),
        ["5.1: CONTINUATION behind the end of a request"] = ("goaway 1", [.. _halfClosed, .. Frame(Continuation, EndHeaders, 1, _trailer)]),
        ["5.1: WINDOW_UPDATE, PRIORITY and RST_STREAM behind the end of a request"] =
            (Fine, [.. _halfClosed, .. Frame(Window, 0, 1, Number(1)), .. Frame(Priority, 0, 1, new byte[5]), .. Frame(Reset, 0, 1, Number(8))]),
        ["5.1: DATA behind the client's reset"] = ("reset 1 5", [.. _closed, .. Frame(Data, End, 1, [0])]),
        ["5.1: a second reset by the client"] = (Fine, [.. _closed, .. Frame(Reset, 0, 1, Number(8))]),
        ["5.1: HEADERS behind the client's reset"] = ("goaway 5", [.. _closed, .. Frame(Headers, EndHeaders | End, 1, Range)]),
        ["5.1: WINDOW_UPDATE, PRIORITY and RST_STREAM behind the client's reset"] =
            (Fine, [.. _closed, .. Frame(Window, 0, 1, Number(1)), .. Frame(Priority, 0, 1, new byte[5]), .. Frame(Reset, 0, 1, Number(8))]),
        ["5.1: DATA and trailers that crossed the server's reset"] =
            ("reset 1 1", [.. _open, .. Frame(Window, 0, 1, Number(0)), .. Frame(Data, 0, 1, [0]), .. Frame(Headers, EndHeaders | End, 1, _trailer)]),
        ["5.1.1: an even number"] = ("goaway 1", Frame(Headers, EndHeaders, 2, Range)),
        ["5.1.1: RST_STREAM of an even number"] = ("goaway 1", [.. Frame(Headers, EndHeaders, 3, _watch), .. Frame(Reset, 0, 2, Number(8))]),
        ["5.1.1: a number that was passed over"] = ("goaway 1", [.. Frame(Headers, EndHeaders, 5, _watch), .. Frame(Headers, EndHeaders, 3, _watch)]),
        ["5.1.1: a number that is not the next"] = (Fine, [.. _open, .. Frame(Headers, EndHeaders, 5, _watch)]),
        ["5.5: an unknown frame of an idle stream"] = (Fine, Frame(0x16, 0, 9, [1])),

        ["6.1: DATA of the connection"] = ("goaway 1", Frame(Data, 0, 0, [0])),
        ["6.1: more padding than DATA"] = ("goaway 1", [.. _open, .. Frame(Data, Padded, 1, [2, 0])]),
        ["6.1: padding without a length"] = ("goaway 1", [.. _open, .. Frame(Data, Padded, 1, [])]),
        ["6.1: nothing but padding"] = (Fine, [.. _open, .. Frame(Data, Padded, 1, [2, 0, 0])]),
        ["6.2: HEADERS of the connection"] = ("goaway 1", Frame(Headers, EndHeaders, 0, Range)),
        ["6.2: more padding than HEADERS"] = ("goaway 1", Frame(Headers, EndHeaders | Padded, 1, [0xff, .. Range])),
        ["6.2: padding of HEADERS without a length"] = ("goaway 6", Frame(Headers, EndHeaders | Padded, 1, [])),
        ["6.2: padding and priority"] = (Fine, Frame(Headers, EndHeaders | Padded | HasPriority, 1, [2, 0, 0, 0, 0, 16, .. _watch, 0, 0])),
        ["6.2: a priority cut off"] = ("goaway 6", Frame(Headers, EndHeaders | HasPriority, 1, [0, 0])),
        ["6.3: PRIORITY of the connection"] = ("goaway 1", Frame(Priority, 0, 0, new byte[5])),
        ["6.3: a short PRIORITY"] = ("reset 1 6", [.. _open, .. Frame(Priority, 0, 1, new byte[4])]),
        ["6.3: a stream that depends on itself"] = ("reset 1 1", [.. _open, .. Frame(Priority, 0, 1, [0, 0, 0, 1, 16])]),
        ["6.3: a new stream that depends on itself"] = ("reset 1 1", Frame(Headers, EndHeaders | HasPriority, 1, [0, 0, 0, 1, 16, .. _watch])),
        ["6.3: an idle stream that depends on itself"] = ("goaway 1", Frame(Priority, 0, 1, [0, 0, 0, 1, 16])),
        ["6.4: RST_STREAM of the connection"] = ("goaway 1", Frame(Reset, 0, 0, Number(8))),
        ["6.4: a short RST_STREAM"] = ("goaway 6", [.. _open, .. Frame(Reset, 0, 1, new byte[3])]),
        ["6.5: an acknowledgement that says something"] = ("goaway 6", Frame(Settings, Ack, 0, new byte[6])),
        ["6.5: SETTINGS of a stream"] = ("goaway 1", Frame(Settings, 0, 1, [])),
        ["6.5: half a setting"] = ("goaway 6", Frame(Settings, 0, 0, new byte[5])),
        ["6.5.2: push is neither on nor off"] = ("goaway 1", Frame(Settings, 0, 0, [0, 2, .. Number(2)])),
        ["6.5.2: a window beyond the largest"] = ("goaway 3", Frame(Settings, 0, 0, [0, 4, .. Number(int.MinValue)])),
        ["6.5.2: frames shorter than allowed"] = ("goaway 1", Frame(Settings, 0, 0, [0, 5, .. Number(16_383)])),
        ["6.5.2: frames longer than allowed"] = ("goaway 1", Frame(Settings, 0, 0, [0, 5, .. Number(1 << 24)])),
        ["6.5.2: the bounds of frames and windows"] =
            (Fine, Frame(Settings, 0, 0, [0, 5, .. Number(16_384), 0, 5, .. Number((1 << 24) - 1), 0, 4, .. Number(int.MaxValue), 0, 4, .. Number(65_535)])),
        ["6.5.2: no streams, no list, no table, no push"] = (Fine, Frame(Settings, 0, 0, [0, 3, .. Number(0), 0, 1, .. Number(0), 0, 2, .. Number(0)])),
        ["6.5.2: an unknown setting"] = (Fine, Frame(Settings, 0, 0, [0xff, 0xff, .. Number(1)])),
        ["6.6: PUSH_PROMISE"] = ("goaway 1", [.. _open, .. Frame(Push, EndHeaders, 1, [0, 0, 0, 2, .. Range])]),
        ["6.7: an acknowledgement of no ping"] = (Fine, Frame(Ping, Ack, 0, new byte[8])),
        ["6.7: PING of a stream"] = ("goaway 1", Frame(Ping, 0, 1, new byte[8])),
        ["6.7: a short PING"] = ("goaway 6", Frame(Ping, 0, 0, new byte[6])),
        ["6.7: a long PING"] = ("goaway 6", Frame(Ping, 0, 0, new byte[9])),
        ["6.8: GOAWAY"] = (Fine, Frame(GoAway, 0, 0, [.. Number(0), .. Number(0x7777), 1])),
        ["6.8: GOAWAY of a stream"] = ("goaway 1", [.. _open, .. Frame(GoAway, 0, 1, new byte[8])]),
        ["6.8: a short GOAWAY"] = ("goaway 6", Frame(GoAway, 0, 0, new byte[7])),
        ["6.9: the connection's window grows by nothing"] = ("goaway 1", Frame(Window, 0, 0, Number(0))),
        ["6.9: a stream's window grows by nothing"] = ("reset 1 1", [.. _open, .. Frame(Window, 0, 1, Number(0))]),
        ["6.9: a short WINDOW_UPDATE"] = ("goaway 6", Frame(Window, 0, 0, new byte[3])),
        ["6.9: a long WINDOW_UPDATE"] = ("goaway 6", [.. _open, .. Frame(Window, 0, 1, new byte[5])]),
        ["6.9.1: the connection's window grows beyond the largest"] = ("goaway 3", Frame(Window, 0, 0, Number(int.MaxValue))),
        ["6.9.1: a stream's window grows beyond the largest"] = ("reset 1 3", [.. _open, .. Frame(Window, 0, 1, Number(int.MaxValue))]),
        ["6.9.2: settings make a stream's window too large"] =
            ("goaway 3", [.. _open, .. Frame(Window, 0, 1, Number(int.MaxValue - 65_535)), .. Frame(Settings, 0, 0, [0, 4, .. Number(65_536)])]),
        ["6.9.2: settings make a stream's window negative"] =
            (Fine, [.. _open, .. Frame(Settings, 0, 0, [0, 4, .. Number(0)]), .. Frame(Settings, 0, 0, [0, 4, .. Number(65_535)])]),
        ["6.10: a head in many parts, some of them empty"] =
            (Fine,
            [
                .. Frame(Headers, 0, 1, _watch[..7]), .. Frame(Continuation, 0, 1, []),
                .. Frame(Continuation, 0, 1, _watch[7..9]), .. Frame(Continuation, EndHeaders, 1, _watch[9..]),
            ]),
        ["6.10: DATA within a head"] = ("goaway 1", [.. Frame(Headers, 0, 1, Range), .. Frame(Continuation, 0, 1, []), .. Frame(Data, End, 1, [])]),
        ["6.10: CONTINUATION of the connection"] = ("goaway 1", [.. Frame(Headers, 0, 1, Range), .. Frame(Continuation, EndHeaders, 0, [])]),
        ["6.10: CONTINUATION behind a head"] = ("goaway 1", [.. _open, .. Frame(Continuation, EndHeaders, 1, [])]),
        ["7: an unknown error code"] = (Fine, [.. _open, .. Frame(Reset, 0, 1, Number(0xff))]),

        ["8.1: trailers"] = (Fine, [.. _open, .. Frame(Headers, EndHeaders | End, 1, _trailer)]),
        ["8.1: trailers that are not the end"] = ("reset 1 1", [.. _open, .. Frame(Headers, EndHeaders, 1, _trailer)]),
        ["8.1: pseudo-header fields in trailers"] = ("reset 1 1", [.. _open, .. Frame(Headers, EndHeaders | End, 1, Field(":method", "POST"))]),
        ["8.1.1: a content-length without data"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. _watch, .. Field("content-length", "1")])),
        ["8.2.1: upper case in trailers"] = ("reset 1 1", [.. _open, .. Frame(Headers, EndHeaders | End, 1, Field("X", "1"))]),
        ["8.2.1: upper case"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("X", "1")])),
        ["8.2.1: a line break in a value"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("x", "1\r\ny: 2")])),
        ["8.2.1: a zero in a value"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("x", "1\0")])),
        ["8.2.1: a blank in a name"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("x y", "1")])),
        ["8.2.1: a colon in a name"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("x:y", "1")])),
        ["8.2.1: no name"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("", "1")])),
        ["8.2.2: a field of HTTP/1.1's connections"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Range, .. Field("connection", "close")])),
        ["8.3: an unknown pseudo-header field"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":x", "1"), .. Range])),
        ["8.3: a response's pseudo-header field"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":status", "200"), .. Range])),
        ["8.3: a pseudo-header field behind others"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. _trailer, .. Range])),
        ["8.3.1: no method"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":scheme", "http"), .. Field(":path", "/")])),
        ["8.3.1: no scheme"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":method", "GET"), .. Field(":path", "/")])),
        ["8.3.1: no path"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":method", "GET"), .. Field(":scheme", "http")])),
        ["8.3.1: two methods"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":method", "POST"), .. Range])),
        ["8.3.1: two paths"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":path", "/"), .. Range])),
        ["8.3.1: two schemes"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":scheme", "http"), .. Range])),
        ["8.3.1: two authorities"] = ("reset 1 1", Frame(Headers, EndHeaders | End, 1, [.. Field(":authority", "x"), .. Range])),

        ["RFC 7541, 2.3.3: a field that no table has"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [.. Range, 0xc6])),
        ["2.3.3: a field of the static table, and the newest of the client's own"] =
            (Fine, Frame(Headers, EndHeaders, 1, [.. _watch, .. Field("x", "1", isIndexed: true), 0xbe])),
        ["4.1: a field that just fits the table"] =
            (Fine, Frame(Headers, EndHeaders, 1, [.. _watch, .. Field("x", new string('a', 4096 - 33), isIndexed: true), 0xbe])),
        ["4.2: a new size of the table before the fields"] = (Fine, Frame(Headers, EndHeaders, 1, [0x20, 0x3f, 0xe1, 0x1f, .. _watch])),
        ["4.2: a new size of the table behind fields"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [.. Range, 0x20])),
        ["4.3: fields that a smaller table has no room for"] =
            ("goaway 9",
                [
                    .. Frame(Headers, EndHeaders, 1, [.. _watch, .. Field("x", "1", isIndexed: true)]),
                    .. Frame(Headers, EndHeaders, 3, [0x20, 0x3f, 0xe1, 0x1f, .. Range, 0xbe]),
                ]),
        ["4.4: a field larger than the table empties it"] =
            ("goaway 9",
                Frame(Headers, EndHeaders, 1, [.. Range, .. Field("x", "1", isIndexed: true), .. Field("y", new string('a', 4096), isIndexed: true), 0xbe])),
        ["4.2: a new size of the table before the fields of the next head"] = (Fine, [.. _open, .. Frame(Headers, EndHeaders, 3, [0x20, .. _watch])]),
        ["5.1: a number too large"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0xff, .. Enumerable.Repeat((byte)0xff, 12), 0])),
        ["5.1: a number of more bytes than it needs"] =
            (Fine, Frame(Headers, EndHeaders, 1, [.. _watch, 0, 1, (byte)'x', 0x7f, 0x80, 0x00, .. new byte[127].Select(static _ => (byte)'a')])),
        ["5.2: a text longer than the head"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [.. Range, 0, 5, (byte)'x'])),
        ["5.2: more than seven bits of padding"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0, 0x82, 0x1f, 0xff, 0])),
        ["5.2: padding by zeros"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0, 0x81, 0x18, 0])),
        ["5.2: the end of a text within it"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0, 0x84, 0xff, 0xff, 0xff, 0xff, 0])),
        ["6.1: field 0"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0x80])),
        ["6.2.1: a name that no table has"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [.. Range, 0x7f, 0x00, 1, (byte)'a'])),
        ["6.2.3: a field that is never to be kept"] = (Fine, Frame(Headers, EndHeaders, 1, [.. _watch, 0x10, .. Field("x", "1")[1..]])),
        ["6.3: a table larger than allowed"] = ("goaway 9", Frame(Headers, EndHeaders, 1, [0x3f, 0xe2, 0x1f, .. Range])),
    };

    public static byte[] Head(string path) =>
        [
            .. Field(":method", "POST"), .. Field(":scheme", "http"), .. Field(":path", path),
            .. Field(":authority", "x"), .. Field("content-type", "application/grpc"),
        ];

    public static byte[] Number(int number)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }
}
