using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Result = Kv.Actors.Protos.Etcdserverpb.Compare.Types.CompareResult;
using Target = Kv.Actors.Protos.Etcdserverpb.Compare.Types.CompareTarget;

namespace Kv.Client.Connections;

/// <summary>Writes transactions as text, for tests and debuggers, in the terms of the client's API.</summary>
internal static class RequestText
{
    /// <summary>A transaction.</summary>
    public static string Of(TxnRequest transaction)
    {
        var parts = new List<string>();
        if (transaction.Compare.Count > 0)
        {
            parts.Add($"if {string.Join(" and ", transaction.Compare.Select(Of))}");
        }

        parts.Add($"then {string.Join("; ", transaction.Success.Select(Of))}".TrimEnd());
        if (transaction.Failure.Count > 0)
        {
            parts.Add($"else {string.Join("; ", transaction.Failure.Select(Of))}");
        }

        return string.Join(' ', parts);
    }

    /// <summary>An operation.</summary>
    public static string Of(RequestOp operation) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => $"Get {Keys(operation.RequestRange.Key, operation.RequestRange.RangeEnd)}",
        RequestOp.RequestOneofCase.RequestPut => $"Put {Text(operation.RequestPut.Key)} = {Text(operation.RequestPut.Value)}",
        RequestOp.RequestOneofCase.RequestDeleteRange => $"Delete {Keys(operation.RequestDeleteRange.Key, operation.RequestDeleteRange.RangeEnd)}",
        _ => $"({Of(operation.RequestTxn)})",
    };

    /// <summary>A condition.</summary>
    public static string Of(Compare condition)
    {
        var (name, value) = condition.Target switch
        {
            Target.Value => (nameof(KvCondition.Value), Text(condition.Value)),
            Target.Version => (nameof(KvCondition.Version), $"{condition.Version}"),
            Target.Create => (nameof(KvCondition.CreateRevision), $"{condition.CreateRevision}"),
            Target.Mod => (nameof(KvCondition.ModRevision), $"{condition.ModRevision}"),
            _ => (nameof(KvCondition.LeaseId), $"{condition.Lease}"),
        };
        var sign = condition.Result switch
        {
            Result.Equal => "=",
            Result.NotEqual => "!=",
            Result.Greater => ">",
            _ => "<",
        };
        return $"{name}({Keys(condition.Key, condition.RangeEnd)}) {sign} {value}";
    }

    private static string Keys(ByteString start, ByteString end) => KvRange.Of(start, end).ToString();

    private static string Text(ByteString bytes) => new KvBytes(bytes.Memory).ToString();
}
