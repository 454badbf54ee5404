using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Http2.ProtocolRules;
using static Kv.Gateway.Tests.Http2.RawHttp2;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Sends seeded sequences of frames to this server and to Kestrel. Their first errors must have the same frame and code.</summary>
/// <remarks>Either may end the stream or the connection. The sequences avoid the differences that <see cref="KestrelRulesTests"/> lists.</remarks>
public sealed class KestrelComparisonTests(NodeHost node, KestrelRulesTests.Host kestrel) : IClassFixture<NodeHost>, IClassFixture<KestrelRulesTests.Host>
{
    private const int MaxFrames = 12;

    [Fact]
    public async Task Both_servers_find_the_same_first_error()
    {
        List<string> differences = [];
        HashSet<string> results = [];
        foreach (var seed in TestSeeds.Of(brief: 100, full: 2000))
        {
            var frames = new RandomFrames(new Random(seed));
            byte[] sent = [];
            var (ours, theirs) = (Fine, Fine);
            for (var count = 0; count < MaxFrames && (ours, theirs) == (Fine, Fine); count++)
            {
                var next = frames.Next();
                sent = [.. sent, .. next];
                ours = await ErrorCodeAsync(node.Endpoint, sent);
                theirs = await ErrorCodeAsync(kestrel.Endpoint, sent);
                results.Add(ours);
                if (ours != theirs)
                {
                    differences.Add($"seed {seed}, frame {count}: '{ours}' instead of '{theirs}' for {Convert.ToHexString(next)}");
                }
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.Superset(new HashSet<string> { Fine, "1", "5", "6" }, results);
    }

    /// <summary>Each attempt has its own connection, because a ping after each frame would exceed the limit of pings.</summary>
    private static async Task<string> ErrorCodeAsync(string endpoint, byte[] frames)
    {
        using var connection = await ConnectAsync(endpoint);
        var errors = await connection.SendAsync(frames);
        return errors.Split(',')[0].Split(' ')[^1];
    }

    /// <summary>Generates frames for calls that stay open. Most of them are valid.</summary>
    private sealed class RandomFrames(Random random)
    {
        private const byte Data = 0, Headers = 1, Priority = 2, Reset = 3, Settings = 4, Window = 8, Continuation = 9, Unknown = 0x20;
        private const byte EndStream = 1, EndHeaders = 4, Padded = 8;

        private static readonly byte[][] _fields =
        [
            Field("te", "trailers"), Field("te", "gzip"), Field("content-length", "0"), Field("content-length", "5"), Field("content-length", "10"),
            Field("x", "1", isIndexed: true), Field("X", "1"), Field("connection", "close"), Field(":path", "/"),
        ];

        private readonly List<int> _streams = [];
        private int _nextStream = 1;

        private byte MaybeEnd => random.Next(4) == 0 ? EndStream : (byte)0;

        public byte[] Next()
        {
            if (_streams.Count == 0 || random.Next(5) == 0)
            {
                return Request();
            }

            var stream = Pick([.. _streams]);
            return random.Next(12) switch
            {
                < 3 => Frame(Data, MaybeEnd, stream, new byte[5]),
                3 => Frame(Data, (byte)(Padded | MaybeEnd), stream, [2, .. new byte[7]]),
                4 => Frame(Headers, EndHeaders | EndStream, stream, Field("x", "1")),
                5 => Frame(Priority, 0, stream, [.. Number(Pick(0, 1, 3, 5)), 16]),
                6 => Frame(Window, 0, Pick(0, stream), Number(Pick(0, 1, 1000, 1 << 30, int.MaxValue))),
                7 => Frame(Settings, 0, 0, [0, Pick<byte>(2, 4, 5, 99), .. Number(Pick(1, 16_384, 1 << 30))]),
                8 => Cancel(stream),
                9 => Frame(Unknown, (byte)random.Next(256), stream, new byte[random.Next(9)]),
                10 => Frame(Pick(Data, Reset, Window, Continuation), 0, Pick(0, _nextStream), Number(8)),
                _ => Frame(Pick(Priority, Reset, Window), 0, stream, new byte[Pick(0, 3, 6)]),
            };
        }

        private byte[] Request()
        {
            var stream = _nextStream;
            _nextStream += 2;
            _streams.Add(stream);
            byte[] block = [.. Head("/etcdserverpb.Watch/Watch"), .. random.Next(2) == 0 ? Pick(_fields) : []];
            var cut = random.Next(block.Length);
            return [.. Frame(Headers, MaybeEnd, stream, block[..cut]), .. Frame(Continuation, EndHeaders, stream, block[cut..])];
        }

        private byte[] Cancel(int stream)
        {
            _streams.Remove(stream);
            return Frame(Reset, 0, stream, Number(8));
        }

        private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }
}
