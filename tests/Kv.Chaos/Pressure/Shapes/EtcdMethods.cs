using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Pressure.Store;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Gateway.Protos.V3Electionpb;
using Lock = Kv.Gateway.Protos.V3Lockpb.Lock;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>The methods of etcd's API that a load may call.</summary>
internal static class EtcdMethods
{
    private static readonly ServiceDescriptor[] _services =
        [KV.Descriptor, Watch.Descriptor, Lease.Descriptor, Maintenance.Descriptor, Auth.Descriptor, Lock.Descriptor, Election.Descriptor];

    /// <summary>These are meant to stop or lock out clients, as is the whole Cluster service.</summary>
    private static readonly string[] _excluded = ["Alarm", "Downgrade", "MoveLeader", "AuthEnable"];

    private static readonly Dictionary<string, string> _jsonPaths = new()
    {
        ["Range"] = "kv/range",
        ["Put"] = "kv/put",
        ["DeleteRange"] = "kv/deleterange",
        ["Txn"] = "kv/txn",
        ["Watch"] = "watch",
        ["LeaseGrant"] = "lease/grant",
        ["LeaseTimeToLive"] = "lease/timetolive",
        ["LeaseLeases"] = "lease/leases",
        ["Snapshot"] = "maintenance/snapshot",
        ["Lock"] = "lock/lock",
    };

    /// <summary>The methods with many fields have many forms, so they are drawn more often.</summary>
    private static readonly MethodDescriptor[] _weighted =
    [
        .. from service in _services
           from method in service.Methods
           where !_excluded.Contains(method.Name)
           from copy in Enumerable.Range(0, WeightOf(method))
           select method,
    ];

    public static MethodDescriptor Draw(Random random, bool isJson) =>
        random.OneOf([.. _weighted.Where(method => !isJson || _jsonPaths.ContainsKey(method.Name))]);

    public static MethodDescriptor Find(string name) => _weighted.First(method => method.Name == name);

    public static string JsonPathOf(MethodDescriptor method) => $"/v3/{_jsonPaths[method.Name]}";

    /// <summary>Whether a request can succeed. One that cannot would waste a seed.</summary>
    public static bool IsValid(MethodDescriptor method, IMessage request) => request switch
    {
        RangeRequest range when method.IsServerStreaming => RequestValidation.CheckRangeStream(range) == KvError.None,
        PutRequest put => RequestValidation.CheckPut(put) == KvError.None && !NeedsMissingKey(put),
        TxnRequest txn => RequestValidation.CheckTxn(txn) == KvError.None && !NeedsMissingKey(txn),
        _ => true,
    };

    private static bool NeedsMissingKey(PutRequest? put) =>
        put is { IgnoreValue: true } or { IgnoreLease: true } && put.Key.ToStringUtf8().StartsWith(Keys.NewPrefix, StringComparison.Ordinal);

    private static bool NeedsMissingKey(TxnRequest? txn) =>
        txn is not null && txn.Success.Any(static operation => NeedsMissingKey(operation.RequestPut) || NeedsMissingKey(operation.RequestTxn));

    private static int WeightOf(MethodDescriptor method) => method.Name switch
    {
        "Range" or "Txn" => 50,
        "Put" => 35,
        "Watch" => 20,
        _ when method.Service == KV.Descriptor => 6,
        _ when method.Service == Lease.Descriptor => 3,
        _ => 1,
    };
}
