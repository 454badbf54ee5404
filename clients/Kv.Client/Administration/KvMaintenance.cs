using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Administration;

/// <summary>Maintains the members, like <c>etcdctl endpoint</c>, <c>alarm</c>, <c>defrag</c>, <c>snapshot</c> and <c>compaction --physical</c>.</summary>
/// <remarks>
/// Calls for one member take its address: one of the client's endpoints or of <see cref="KvMember.ClientUrls"/>. Without an address they go to the
/// endpoint that the client currently uses. Calls that take longer for a larger store have no timeout; use the <see cref="CancellationToken"/>.
/// </remarks>
/// <example><code>
/// foreach (var endpoint in kv.Maintenance.Endpoints)
/// {
///     var status = await kv.Maintenance.GetStatusAsync(endpoint);
///     Console.WriteLine(status);                           // 8e9e05c52164694d leads, version 3.7.5, revision 17
///     Console.WriteLine($"{status.MemberId:x}: {(status.IsLearner ? "learner" : "voter")} of {status.LeaderId:x}{(status.IsLeader ? ", itself" : "")}; "
///         + $"{status.Version}; {status.Errors.Count} errors");
///     Console.WriteLine($"revision {status.Revision}, term {status.RaftTerm}, applied {status.RaftAppliedIndex} of {status.RaftIndex}");
///     Console.WriteLine($"{status.DatabaseBytesInUse} of {status.DatabaseBytes} bytes in use; the quota is {status.DatabaseQuotaBytes}");
///     var hash = await kv.Maintenance.GetHashAsync(endpoint, status.Revision);
///     Console.WriteLine($"{hash.Hash:x8} at revision {hash.Revision}, compacted at {hash.CompactRevision}");       // the same on all members
/// }
///
/// await using (var file = File.Create("backup.db"))
/// await using (var snapshot = await kv.Maintenance.OpenSnapshotAsync())
/// {
///     await snapshot.CopyToAsync(file);                    // etcdutl snapshot restore reads it
/// }
///
/// // After the quota was reached: compact the history, free its space, and allow writes again.
/// await kv.Maintenance.CompactAsync((await kv.Maintenance.GetStatusAsync()).Revision);
/// foreach (var endpoint in kv.Maintenance.Endpoints) { await kv.Maintenance.DefragmentAsync(endpoint); }
/// foreach (var alarm in await kv.Maintenance.ListAlarmsAsync()) { Console.WriteLine($"{alarm.MemberId:x}: {alarm.Kind}"); }
/// await kv.Maintenance.DisarmAlarmsAsync();
/// </code></example>
public class KvMaintenance
{
    private readonly KvConnection? _connection;

    internal KvMaintenance(KvConnection connection) => _connection = connection;

    /// <summary>Creates a mock for unit tests.</summary>
    protected KvMaintenance()
    {
    }

    /// <summary>The client's endpoints.</summary>
    public virtual IReadOnlyList<string> Endpoints => [.. Connection.Endpoints.Select(static endpoint => endpoint.GetLeftPart(UriPartial.Authority))];

    private KvConnection Connection => _connection ?? throw StandIn.Exception(nameof(KvMaintenance));

    /// <summary>Returns the status of a member, which answers even without a leader.</summary>
    public virtual async Task<KvMemberStatus> GetStatusAsync(string? endpoint = null, CancellationToken cancellationToken = default)
    {
        var status = await MemberAt(endpoint).CallAsync(AdministrationRpcs.Status, new StatusRequest(), cancellationToken).ConfigureAwait(false);
        return new KvMemberStatus
        {
            MemberId = status.Header.MemberId,
            LeaderId = status.Leader,
            IsLearner = status.IsLearner,
            Version = status.Version,
            Revision = status.Header.Revision,
            RaftTerm = (long)status.RaftTerm,
            RaftIndex = (long)status.RaftIndex,
            RaftAppliedIndex = (long)status.RaftAppliedIndex,
            DatabaseBytes = status.DbSize,
            DatabaseBytesInUse = status.DbSizeInUse,
            DatabaseQuotaBytes = status.DbSizeQuota,
            Errors = [.. status.Errors],
        };
    }

    /// <summary>Returns a hash of a member's data up to a revision. It is equal on members with the same history.</summary>
    /// <param name="endpoint">The member.</param>
    /// <param name="revision">The revision; 0 for the member's latest.</param>
    /// <exception cref="KvCompactedException">The revision has been compacted.</exception>
    public virtual async Task<KvHash> GetHashAsync(string? endpoint = null, long revision = 0, CancellationToken cancellationToken = default)
    {
        var found = await MemberAt(endpoint)
            .CallAsync(AdministrationRpcs.Hash, new HashKVRequest { Revision = revision }, cancellationToken).ConfigureAwait(false);
        return new KvHash { Hash = found.Hash, CompactRevision = found.CompactRevision, Revision = revision == 0 ? found.Header.Revision : revision };
    }

    /// <summary>
    /// Returns the space of compacted history to the file system. An etcd member serves no requests meanwhile, so defragment one member after the other.
    /// </summary>
    public virtual Task DefragmentAsync(string endpoint, CancellationToken cancellationToken = default) =>
        Connection.To(endpoint).CallAsync(AdministrationRpcs.Defragment, new DefragmentRequest(), cancellationToken);

    /// <summary>Opens a backup of the whole current store, in the format of <c>etcdctl snapshot save</c>.</summary>
    /// <param name="endpoint">The member to read it from.</param>
    /// <param name="cancellationToken">Cancels the backup, even while it is being read.</param>
    /// <returns>
    /// A stream that can be read once and must be read to its end. It throws if the backup is incomplete: <see cref="KvException"/>
    /// or <see cref="IOException"/>.
    /// </returns>
    public virtual async Task<Stream> OpenSnapshotAsync(string? endpoint = null, CancellationToken cancellationToken = default)
    {
        var member = MemberAt(endpoint);
        for (var attempt = 1; ; attempt++)
        {
            var source = await member.OpenAsync(AdministrationRpcs.Snapshot, new SnapshotRequest(), timeout: null, cancellationToken).ConfigureAwait(false);
            source.CompleteRequest();
            var snapshot = new SnapshotStream(source);
            try
            {
                await snapshot.FillAsync().ConfigureAwait(false);
                return snapshot;
            }
            catch (Exception failure) when (failure is KvException or OperationCanceledException)
            {
                await snapshot.DisposeAsync().ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                if (failure.InnerException is RpcException cause && (!member.MayRecover(cause, source) || attempt > 1))
                {
                    throw CallFailures.Classify(cause) is CallFailure.Refused or CallFailure.TokenRejected
                        ? member.Refuse(cause.Status.Detail, cause, request: null)
                        : failure;
                }
            }
        }
    }

    /// <summary>
    /// Deletes the history before a revision, like <see cref="KvClient.CompactAsync"/>, and waits until it is deleted from the disk.
    /// A defragmentation can then free its space.
    /// </summary>
    /// <exception cref="KvCompactedException">It has already been deleted.</exception>
    public virtual Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.Compact, new CompactionRequest { Revision = revision, Physical = true }, cancellationToken);

    /// <summary>Lists the alarms. As long as there is one, the cluster refuses writes.</summary>
    public virtual Task<IReadOnlyList<KvAlarm>> ListAlarmsAsync(CancellationToken cancellationToken = default) =>
        AlarmAsync(new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get }, cancellationToken);

    /// <summary>Clears all alarms, so that writes are allowed again. Remove their cause first.</summary>
    /// <returns>The cleared alarms.</returns>
    public virtual async Task<IReadOnlyList<KvAlarm>> DisarmAlarmsAsync(CancellationToken cancellationToken = default)
    {
        var alarms = await ListAlarmsAsync(cancellationToken).ConfigureAwait(false);
        foreach (var alarm in alarms)
        {
            await AlarmAsync(
                new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, MemberID = alarm.MemberId, Alarm = (AlarmType)alarm.Kind },
                cancellationToken).ConfigureAwait(false);
        }

        return alarms;
    }

    private KvConnection MemberAt(string? endpoint) => endpoint is null ? Connection.ToCurrent() : Connection.To(endpoint);

    private async Task<IReadOnlyList<KvAlarm>> AlarmAsync(AlarmRequest request, CancellationToken cancellationToken)
    {
        var answer = await Connection.CallAsync(AdministrationRpcs.Alarm, request, cancellationToken).ConfigureAwait(false);
        return [.. answer.Alarms.Select(static alarm => new KvAlarm { MemberId = alarm.MemberID, Kind = (KvAlarmKind)alarm.Alarm })];
    }
}

/// <summary>State of a member.</summary>
public sealed class KvMemberStatus
{
    /// <summary>The member's id.</summary>
    public ulong MemberId { get; init; }

    /// <summary>The id of the leader that it follows; 0 for none.</summary>
    public ulong LeaderId { get; init; }

    /// <summary>Whether it is the leader.</summary>
    public bool IsLeader => LeaderId != 0 && LeaderId == MemberId;

    /// <summary>Whether it has no vote.</summary>
    public bool IsLearner { get; init; }

    /// <summary>The server's version; for KvActors, the version of etcd that it is compatible with.</summary>
    public string Version { get; init; } = "";

    /// <summary>The store's revision on this member.</summary>
    public long Revision { get; init; }

    /// <summary>Raft's term.</summary>
    public long RaftTerm { get; init; }

    /// <summary>The last entry of the log that it knows to be committed.</summary>
    public long RaftIndex { get; init; }

    /// <summary>The last entry that it has applied.</summary>
    public long RaftAppliedIndex { get; init; }

    /// <summary>Size of its database.</summary>
    public long DatabaseBytes { get; init; }

    /// <summary>The part of it that is in use; a defragmentation frees the rest.</summary>
    public long DatabaseBytesInUse { get; init; }

    /// <summary>The size at which it refuses writes; 0 for an etcd before 3.6, which does not report it.</summary>
    public long DatabaseQuotaBytes { get; init; }

    /// <summary>Problems of the member: no leader, alarms.</summary>
    public IReadOnlyList<string> Errors { get; init; } = [];

    /// <summary>The member's id in hex, its leader, version, revision and errors.</summary>
    public override string ToString() =>
        $"{MemberId:x} {(IsLeader ? "leads" : LeaderId == 0 ? "has no leader" : $"follows {LeaderId:x}")}, version {Version}, "
        + $"revision {Revision}{string.Concat(Errors.Select(static error => $", {error.Trim()}"))}";
}

/// <summary>The hash of a member's data.</summary>
public sealed record KvHash
{
    /// <summary>The hash. It can be compared with that of a member that has the same <see cref="Revision"/> and <see cref="CompactRevision"/>.</summary>
    public uint Hash { get; init; }

    /// <summary>The revision up to which the data was hashed.</summary>
    public long Revision { get; init; }

    /// <summary>The revision of the last compaction; -1 for none.</summary>
    public long CompactRevision { get; init; }
}

/// <summary>An alarm, which stops writes until it is disarmed.</summary>
public sealed record KvAlarm
{
    /// <summary>The member that raised it.</summary>
    public ulong MemberId { get; init; }

    /// <summary>Its reason.</summary>
    public KvAlarmKind Kind { get; init; }
}

/// <summary>Reasons of alarms.</summary>
public enum KvAlarmKind
{
    /// <summary>The database has reached its quota.</summary>
    NoSpace = 1,

    /// <summary>Members hold different data.</summary>
    Corrupt = 2,
}
