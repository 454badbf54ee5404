using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Replication;

internal sealed partial class StoreActor
{
    private (InternalRaftRequest Request, object? Response, TimeSpan Took)? _slowest;

    /// <summary>Remembers the request of a batch that took longest.</summary>
    private void Measured(InternalRaftRequest request, ApplyResult applied, TimeSpan took)
    {
        if (took > _setup.Limits.SlowApply && (_slowest is null || took > _slowest.Value.Took))
        {
            _slowest = (request, applied.Response, took);
        }
    }

    /// <summary>Logs a slow batch in one line with etcd's text. It includes the slowest request if that request alone was too slow.</summary>
    private void LogSlowApply(ulong index, int entries, TimeSpan took) => _log.Warning(
        "apply request took too long",
        [
            ("took", took), ("expected-duration", _setup.Limits.SlowApply), ("prefix", ""),
            ("request", _slowest is { } slowest ? RequestText.Describe(slowest.Request) : ""),
            ("response", SizeOf(_slowest?.Response) is { } size ? FormattableString.Invariant($"size:{size}") : ""),
            ("index", index), ("entries", entries),
        ]);

    private static long? SizeOf(object? response) => (response as TxnResponseEncoder)?.Size() ?? (response as IMessage)?.CalculateSize();

    /// <summary>Logs requests that matter to operators, and counts alarms for diverged data.</summary>
    private void LogApplied(InternalRaftRequest request, ApplyResult applied, string? versionBefore)
    {
        if (request.Alarm is { Action: not AlarmRequest.Types.AlarmAction.Get } alarm && applied.Response is AlarmResponse { Alarms.Count: > 0 })
        {
            if (alarm is { Action: AlarmRequest.Types.AlarmAction.Activate, Alarm: AlarmType.Corrupt })
            {
                _setup.Shared.Metrics.DifferingMembers.Add();
            }

            _log.Warning(
                alarm.Action == AlarmRequest.Types.AlarmAction.Activate ? "alarm raised" : "alarm disarmed",
                [("alarm", alarm.Alarm == AlarmType.Corrupt ? "CORRUPT" : "NOSPACE"), ("from", new NodeId(alarm.MemberID))]);
        }

        if (request.ClusterVersionSet is { } version && applied.Error == KvError.None && version.Version != versionBefore)
        {
            var (cluster, self, number) = (_setup.Member.Status.Cluster, _setup.Member.Status.Self, version.Version[..version.Version.LastIndexOf('.')]);
            if (versionBefore is null)
            {
                _log.Info("set initial cluster version", [("cluster-id", cluster), ("local-member-id", self), ("cluster-version", number)]);
            }
            else
            {
                _log.Info("updated cluster version", [("cluster-id", cluster), ("local-member-id", self), ("from", versionBefore), ("to", number)]);
            }

            _log.Info("enabled capabilities for version", [("cluster-version", number)]);
        }
    }
}
