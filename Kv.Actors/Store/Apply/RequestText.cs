using System.Globalization;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Apply;

/// <summary>
/// Describes a request for the log in etcd's format, with its keys and with sizes instead of values. For user and role requests it gives only the kind of
/// request.
/// </summary>
/// <remarks><code>
///  header:&lt;ID:7 username:"ann" &gt; put:&lt;key:"k1" value_size:2 &gt;
///  header:&lt;ID:8 &gt; txn:&lt;compare:&lt;target:MOD key:"a" mod_revision:3 &gt;
///      success:&lt;request_put:&lt;key:"a" value_size:1 &gt;&gt; failure:&lt;&gt;&gt;
/// </code></remarks>
public static class RequestText
{
    /// <summary>The maximum number of characters; longer text ends in <c>…</c>.</summary>
    public const int MaxLength = 1024;

    private const int MaxKeyBytes = 256;

    /// <summary>Describes a replicated request.</summary>
    public static string Describe(InternalRaftRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var text = new StringBuilder().Append(CultureInfo.InvariantCulture, $"header:<ID:{request.Header?.Id ?? 0} ");
        var user = request.Header is { ClientUser.Length: > 0 } ? request.Header.ClientUser : request.Header?.User;
        if (user is { Length: > 0 })
        {
            Quote(text.Append("username:"), ByteString.CopyFromUtf8(user));
        }

        text.Append("> ");
        _ = request.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.Put => Append(text.Append("put:<"), request.Put).Append('>'),
            InternalRaftRequest.BodyOneofCase.DeleteRange => Append(text.Append("delete_range:<"), request.DeleteRange).Append("> "),
            InternalRaftRequest.BodyOneofCase.Txn => Append(text.Append("txn:"), request.Txn),
            InternalRaftRequest.BodyOneofCase.Compaction => text.Append(CultureInfo.InvariantCulture, $"compaction:<revision:{request.Compaction.Revision} > "),
            InternalRaftRequest.BodyOneofCase.LeaseGrant =>
                text.Append(CultureInfo.InvariantCulture, $"lease_grant:<ttl:{request.LeaseGrant.TTL}-second id:{request.LeaseGrant.ID:x16}>"),
            InternalRaftRequest.BodyOneofCase.LeaseRevoke => text.Append(CultureInfo.InvariantCulture, $"lease_revoke:<id:{request.LeaseRevoke.ID:x16}>"),
            InternalRaftRequest.BodyOneofCase.Alarm => text.Append(
                CultureInfo.InvariantCulture,
                $"alarm:<action:{Upper(request.Alarm.Action)} memberID:{request.Alarm.MemberID} alarm:{Upper(request.Alarm.Alarm)} > "),
            _ => text.Append(Snake(request.BodyCase.ToString())).Append(":<>"),
        };
        return Bounded(text);
    }

    /// <summary>Describes a read.</summary>
    public static string Describe(RangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return Bounded(Append(new StringBuilder(), request));
    }

    private static string Bounded(StringBuilder text) => text.Length <= MaxLength ? text.ToString() : $"{text.ToString(0, MaxLength)}…";

    /// <summary>Appends the fields that are set, each followed by a space, in Go's protobuf text format. A value is replaced by its size.</summary>
    private static StringBuilder Append(StringBuilder text, IMessage message)
    {
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            var value = field.Accessor.GetValue(message);
            if (field.ContainingOneof is not null
                ? !field.Accessor.HasValue(message)
                : value is false or 0L or ByteString { IsEmpty: true } || (value is Enum && Convert.ToInt32(value, CultureInfo.InvariantCulture) == 0))
            {
                continue;
            }

            _ = (field.Name, value) switch
            {
                ("value", ByteString bytes) => text.Append(CultureInfo.InvariantCulture, $"value_size:{bytes.Length} "),
                (var name, ByteString key) => Quote(text.Append(name).Append(':'), key),
                (var name, bool) => text.Append(name).Append(":true "),
                (var name, Enum number) =>
                    text.Append(name).Append(':')
                        .Append(field.EnumType.FindValueByNumber(Convert.ToInt32(number, CultureInfo.InvariantCulture)).Name).Append(' '),
                var (name, number) => text.Append(CultureInfo.InvariantCulture, $"{name}:{number} "),
            };
        }

        return text;
    }

    private static StringBuilder Append(StringBuilder text, TxnRequest txn)
    {
        text.Append("<compare:<");
        Join(text, txn.Compare, static (text, compare) => Append(text, compare));
        text.Append("> success:<");
        Join(text, txn.Success, Append);
        text.Append("> failure:<");
        Join(text, txn.Failure, Append);
        return text.Append(">>");
    }

    private static void Join<T>(StringBuilder text, IReadOnlyList<T> items, Action<StringBuilder, T> append)
    {
        for (var i = 0; i < items.Count && text.Length <= MaxLength; i++)
        {
            append(i == 0 ? text : text.Append(' '), items[i]);
        }
    }

    private static void Append(StringBuilder text, RequestOp operation) => _ = operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestPut => Append(text.Append("request_put:<"), operation.RequestPut).Append('>'),
        RequestOp.RequestOneofCase.RequestDeleteRange => Append(text.Append("request_delete_range:<"), operation.RequestDeleteRange).Append("> "),
        RequestOp.RequestOneofCase.RequestRange => Append(text.Append("request_range:<"), operation.RequestRange).Append("> "),
        RequestOp.RequestOneofCase.RequestTxn => Append(text.Append("request_txn:"), operation.RequestTxn),
        _ => text.Append("<>"),
    };

    /// <summary>Formats a key for a log line: in quotes, with unprintable characters escaped.</summary>
    internal static string Of(byte[] key) => Quote(new StringBuilder(), UnsafeByteOperations.UnsafeWrap(key)).ToString().TrimEnd();

    /// <summary>Quotes a key as Go does, escaping unprintable characters.</summary>
    private static StringBuilder Quote(StringBuilder text, ByteString key)
    {
        text.Append('"');
        var rest = key.Span[..Math.Min(key.Length, MaxKeyBytes)];
        while (!rest.IsEmpty)
        {
            var isText = Rune.DecodeFromUtf8(rest, out var rune, out var length) == System.Buffers.OperationStatus.Done && !Rune.IsControl(rune);
            if (!isText)
            {
                text.Append(CultureInfo.InvariantCulture, $"\\x{rest[0]:x2}");
                rest = rest[1..];
                continue;
            }

            text.Append(rune.Value is '"' or '\\' ? "\\" : "").Append(rune);
            rest = rest[length..];
        }

        return text.Append(key.Length > MaxKeyBytes ? "…\" " : "\" ");
    }

    private static string Upper(Enum value) => value.ToString().ToUpperInvariant();

    private static string Snake(string name) => string.Concat(name.Select(static (letter, i) =>
    {
        if (!char.IsUpper(letter))
        {
            return letter.ToString();
        }

        var separator = i == 0 ? "" : "_";
        return $"{separator}{char.ToLowerInvariant(letter)}";
    }));
}
