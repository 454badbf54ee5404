using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Protos.Mvccpb;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Actors.Node;

/// <summary>Replicates the data copied from another etcd cluster (<c>Apply/TakeoverApplier.cs</c>). Used on the leader, one call at a time.</summary>
/// <remarks>
/// Each call returns when its steps are applied here, or with an error: <see cref="KvError.NotLeader"/>, <see cref="KvError.TakeoverOutOfStep"/>,
/// <see cref="KvError.RequestTooLarge"/>, or a timeout. After a timeout, the state shows whether the step was applied.
/// </remarks>
public sealed class TakeoverReplicator
{
    /// <summary>Target size of the keys and values in one call of <see cref="FollowAsync"/>.</summary>
    public const int TargetBytes = TakeoverSteps.TargetBytes;

    private readonly NodeSetup _setup;
    private readonly IDisk _disk;
    private readonly string _scratch;

    internal TakeoverReplicator(NodeSetup setup, IDisk disk, string folder) =>
        (_setup, _disk, _scratch) = (setup, disk, $"{folder}/takeover.db.tmp");       // after a crash, deleted with the unfinished checkpoints

    /// <summary>Begins the takeover. From now on, this cluster accepts no writes from clients.</summary>
    /// <param name="cluster">Id of the other cluster.</param>
    public Task<KvError> BeginAsync(ulong cluster) => ProposeAsync(Begin(cluster));

    /// <summary>Copies a whole snapshot, which replaces everything.</summary>
    /// <param name="cluster">Id of the other cluster.</param>
    /// <param name="download">Writes the snapshot, an etcd database, to a stream.</param>
    /// <param name="withPermissions">Whether roles keep their permissions while auth is enabled (<see cref="TakeoverAuthPolicy"/>).</param>
    /// <param name="cancel">Cancels the copy between two steps.</param>
    /// <exception cref="InvalidDataException">The download is not a valid snapshot.</exception>
    /// <exception cref="IOException">The snapshot cannot be stored on this disk during the copy.</exception>
    public Task<KvError> CopyAsync(ulong cluster, Func<Stream, Task> download, bool withPermissions, CancellationToken cancel) =>
        WithSnapshotAsync(download, async source =>
        {
            var begin = new InternalRaftRequest { Takeover = Begin(cluster) };
            var error = await ProposeAsync(begin).ConfigureAwait(false);
            return error == KvError.None
                ? await ProposeAsync(TakeoverSteps.Copy(source, begin.Header.Id, withPermissions), cancel).ConfigureAwait(false)
                : error;
        });

    /// <summary>Copies users and roles from a snapshot, and nothing else.</summary>
    /// <param name="download">As for <see cref="CopyAsync"/>, with the same exceptions.</param>
    /// <param name="withPermissions">As for <see cref="CopyAsync"/>.</param>
    public Task<KvError> CopyUsersAsync(Func<Stream, Task> download, bool withPermissions) =>
        WithSnapshotAsync(download, source => ProposeAsync(TakeoverSteps.Users(source, withPermissions)));

    /// <summary>Replicates changes of the other cluster.</summary>
    /// <param name="after">The revision before the first change; it must be the store's current revision.</param>
    /// <param name="changes">Whole revisions, in order.</param>
    public Task<KvError> FollowAsync(long after, IEnumerable<Event> changes)
    {
        var step = new TakeoverChanges { After = after };
        step.Events.AddRange(changes);
        return ProposeAsync(new TakeoverStep { Changes = step });
    }

    /// <summary>Compacts the history as the other cluster has.</summary>
    public Task<KvError> CompactAsync(long revision) => ProposeAsync(new TakeoverStep { Compaction = new TakeoverCompaction { Revision = revision } });

    /// <summary>Replaces all leases.</summary>
    public Task<KvError> ReplaceLeasesAsync(IReadOnlyList<LeaseInfo> leases) => ProposeAsync(TakeoverSteps.Leases(leases), CancellationToken.None);

    /// <summary>Cancels a switchover that an administrator has requested, and records the reason.</summary>
    public Task<KvError> GiveUpAsync(string reason) => ProposeAsync(new TakeoverStep { GivenUp = new TakeoverGivenUp { Reason = reason } });

    /// <summary>Ends the takeover. From now on, this cluster accepts writes.</summary>
    /// <param name="revision">The other cluster's last revision.</param>
    public Task<KvError> EndAsync(long revision) => ProposeAsync(new TakeoverStep { End = new TakeoverEnd { Revision = revision } });

    private static TakeoverStep Begin(ulong cluster) => new() { Begin = new TakeoverBegin { SourceCluster = cluster } };

    private async Task<KvError> WithSnapshotAsync(Func<Stream, Task> download, Func<IBucketSource, Task<KvError>> use)
    {
        ArgumentNullException.ThrowIfNull(download);
        using var file = _disk.Open(_scratch, DiskOpen.Create);
        try
        {
            using var content = new DiskStream(file);
            await download(content).ConfigureAwait(false);
            content.Flush();
            using var reader = new BoltReader(BoltSource.From(_disk.Open(_scratch, DiskOpen.Read)));
            return await use(new BoltBucketSource(reader)).ConfigureAwait(false);
        }
        catch (DamagedFileException unreadable)
        {
            throw new InvalidDataException($"the snapshot cannot be read: {unreadable.Message}", unreadable);
        }
        finally
        {
            _disk.Delete(_scratch);
        }
    }

    private async Task<KvError> ProposeAsync(IEnumerable<TakeoverStep> steps, CancellationToken cancel)
    {
        foreach (var step in steps)
        {
            cancel.ThrowIfCancellationRequested();
            if (await ProposeAsync(step).ConfigureAwait(false) is var error and not KvError.None)
            {
                return error;
            }
        }

        return KvError.None;
    }

    private Task<KvError> ProposeAsync(TakeoverStep step) => ProposeAsync(new InternalRaftRequest { Takeover = step });

    private async Task<KvError> ProposeAsync(InternalRaftRequest request)
    {
        var raft = _setup.Member.Status.Raft;
        return raft.IsLeader ? (await _setup.Proposer.ProposeOwnAsync<EmptyResponse>(request, raft.Term).ConfigureAwait(false)).Error : KvError.NotLeader;
    }
}
