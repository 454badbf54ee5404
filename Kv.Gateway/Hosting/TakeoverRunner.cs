using System.Security.Authentication;
using System.Security.Cryptography;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Gateway.Config;
using Kv.Gateway.EtcdClient;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting;

/// <summary>Copies another etcd cluster and follows it, while this member leads, until this cluster is the writer.</summary>
/// <remarks>
/// The next step depends only on the replicated state (<see cref="TakeoverState"/>). So after a lost connection, a restart or an election, the current leader
/// resumes from that state.
/// </remarks>
/// <param name="node">This member.</param>
/// <param name="options">The other cluster; null when this member was started without it, and can only report that.</param>
/// <param name="log">Logs the progress.</param>
/// <param name="clock">The clock for pauses.</param>
internal sealed class TakeoverRunner(KvNode node, TakeoverOptions? options, ILogger log, TimeProvider clock) : IAsyncDisposable
{
    /// <summary>Pause after a failure, and between two leadership checks.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    /// <summary>Time to wait for changes before checking the state again.</summary>
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(200);

    /// <summary>Interval of polling for compactions and user changes, which no watch reports. Users are also checked before changes are replicated.</summary>
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(10);

    /// <summary>Time in which the remaining revisions must arrive once the other cluster is fenced.</summary>
    private static readonly TimeSpan _catchUpTimeout = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _running = Task.CompletedTask;

    private StoreRoot Root => node.PublishedState.Current;

    /// <summary>Starts the takeover in the background if one is needed, and waits until this cluster refuses clients' writes.</summary>
    /// <returns>Null, or why the takeover cannot begin.</returns>
    public async Task<string?> StartAsync()
    {
        var stop = _stopping.Token;
        var read = await node.Reads.LinearizableAsync(stop).ConfigureAwait(false);
        var root = read.Ok ? read.Value : Root;
        if (options is null && !root.Takeover.IsActive)
        {
            return null;
        }

        if (root.Takeover.Phase == TakeoverPhase.Done)
        {
            log.TakeoverFlagsUnneeded();
            return null;
        }

        if (root.Takeover.Phase == TakeoverPhase.None && (root.Kv.CurrentRevision > 1 || root.Leases.Count > 0 || root.Auth.Users.Count > 0))
        {
            return $"--take-over-from is for a new cluster, but this cluster has data of its own, at revision {root.Kv.CurrentRevision}: "
                + "start without the flag to keep that data, or with another --data-dir to take over";
        }

        _running = RunAsync(stop);
        while (root.Takeover.Phase == TakeoverPhase.None)
        {
            var next = node.PublishedState.WaitForAsync(root.AppliedIndex + 1).AsTask();
            if (await Task.WhenAny(next, _refused.Task).WaitAsync(stop).ConfigureAwait(false) == _refused.Task)
            {
                return await _refused.Task.ConfigureAwait(false);
            }

            root = await next.ConfigureAwait(false);
        }

        return null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAny(_running).ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>Runs until the take-over is done.</summary>
    private async Task RunAsync(CancellationToken stop)
    {
        for (var attempt = 0; Root.Takeover.Phase != TakeoverPhase.Done; attempt++)
        {
            if (node.Status.Raft.IsLeader)
            {
                await LeadAsync(attempt, stop).ConfigureAwait(false);
            }

            await Task.Delay(_pause, clock, stop).ConfigureAwait(false);
        }
    }

    private async Task LeadAsync(int attempt, CancellationToken stop)
    {
        if (options is null)
        {
            if (Root.Takeover.IsSwitching)
            {
                await node.Takeover.GiveUpAsync("the leader was started without --take-over-from").ConfigureAwait(false);
            }

            return;
        }

        var endpoint = options.Endpoints[attempt % options.Endpoints.Count];
        try
        {
            using var source = await EtcdSource.ConnectAsync(options, endpoint, clock).ConfigureAwait(false);
            var (cluster, revision) = await source.HeadAsync().ConfigureAwait(false);
            if (Root.Takeover is { Phase: not TakeoverPhase.None } known && known.Source != cluster)
            {
                throw new IOException($"it belongs to cluster {cluster:x}, but the data here was copied from cluster {known.Source:x}");
            }

            if (Root.Takeover.Phase == TakeoverPhase.None)
            {
                await source.CheckAsync().ConfigureAwait(false);
            }

            log.TakeoverConnected(endpoint.ToString(), cluster, revision);
            await LiftAsync(source).ConfigureAwait(false);     // an earlier leader may have left the fence in place
            while (node.Status.Raft.IsLeader && Root.Takeover.Phase != TakeoverPhase.Done)
            {
                await (Root.Takeover.Phase switch
                {
                    TakeoverPhase.None => BeginAsync(cluster),
                    TakeoverPhase.Copying => CopyAsync(source, cluster, stop),
                    _ => FollowAsync(source, cluster, stop),
                }).ConfigureAwait(false);
            }
        }
        catch (Exception broken) when (IsBroken(broken))
        {
            log.TakeoverInterrupted(endpoint.ToString(), Describe(broken));
            if (Root.Takeover.Phase == TakeoverPhase.None && IsRefusal(broken))
            {
                _refused.TrySetResult($"--take-over-from: {endpoint} cannot be taken over from: {Describe(broken)}");
            }
        }
        catch (Exception unforeseen) when (unforeseen is not OperationCanceledException)
        {
            log.CallFailed("Takeover", unforeseen);      // the state is unchanged, so the next attempt resumes from it
        }
    }

    private async Task BeginAsync(ulong cluster) => Check(await node.Takeover.BeginAsync(cluster).ConfigureAwait(false));

    private async Task CopyAsync(EtcdSource source, ulong cluster, CancellationToken stop)
    {
        var started = clock.GetTimestamp();
        var hasAuthRevision = await source.AuthRevisionAsync().ConfigureAwait(false) is not null;
        Check(await node.Takeover.CopyAsync(cluster, file => source.SnapshotAsync(file, stop), hasAuthRevision, stop).ConfigureAwait(false));
        log.TakeoverCopied(Root.Kv.CurrentRevision, Root.Kv.Stats.Keys, clock.GetElapsedTime(started));
    }

    /// <summary>Follows the source until a new copy is needed, this member loses leadership, or the takeover is done.</summary>
    private async Task FollowAsync(EtcdSource source, ulong cluster, CancellationToken stop)
    {
        await MirrorUsersAsync(source, isLast: false, stop).ConfigureAwait(false);             // users may have changed during an interruption or a long copy
        await using var watch = source.Watch(Root.Kv.CurrentRevision + 1);
        var polled = clock.GetTimestamp();
        while (node.Status.Raft.IsLeader && Root.Takeover.Phase == TakeoverPhase.Following)
        {
            if (Root.Takeover.IsSwitching)
            {
                await SwitchAsync(source, watch, cluster, stop).ConfigureAwait(false);
                continue;
            }

            if (clock.GetElapsedTime(polled) > _pollInterval)
            {
                await MirrorCompactionAsync(source).ConfigureAwait(false);
                await MirrorUsersAsync(source, isLast: false, stop).ConfigureAwait(false);
                polled = clock.GetTimestamp();
            }

            await AdvanceAsync(source, watch, cluster, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Replicates the received events, or waits briefly for some.</summary>
    private async Task AdvanceAsync(EtcdSource source, SourceWatch watch, ulong cluster, CancellationToken stop)
    {
        if (!await watch.ReceiveAsync(_tick, clock, stop).ConfigureAwait(false))
        {
            return;
        }

        // Sync users after receiving the changes, so that a user whose permission was revoked before a change cannot read it here.
        await MirrorUsersAsync(source, isLast: false, stop).ConfigureAwait(false);
        var error = watch.Events.IsEmpty ? KvError.Compacted
            : await node.Takeover.FollowAsync(Root.Kv.CurrentRevision, watch.Events.Take(TakeoverReplicator.TargetBytes)).ConfigureAwait(false);
        if (error is KvError.Compacted or KvError.RequestTooLarge)
        {
            // The next revision is compacted at the source or too large for one request, so copy a new snapshot, which includes it.
            log.TakeoverCopiesAgain(
                Root.Kv.CurrentRevision,
                error == KvError.Compacted ? "the next revision is compacted there" : "the next revision is larger than --max-request-bytes");
            error = await node.Takeover.BeginAsync(cluster).ConfigureAwait(false);
        }

        Check(error);
    }

    private async Task MirrorCompactionAsync(EtcdSource source)
    {
        var (compacted, current) = (Math.Max(1, Root.Kv.CompactRevision), Root.Kv.CurrentRevision);
        if (await source.FindCompactRevisionAsync(compacted, current).ConfigureAwait(false) is var revision && revision > compacted)
        {
            Check(await node.Takeover.CompactAsync(revision).ConfigureAwait(false));
        }
    }

    /// <summary>Copies users and roles again if they have changed. Only a snapshot has the passwords' hashes.</summary>
    private async Task MirrorUsersAsync(EtcdSource source, bool isLast, CancellationToken stop)
    {
        var revision = await source.AuthRevisionAsync().ConfigureAwait(false);
        if (TakeoverAuthPolicy.IsCopyDue(Root.Auth, revision, isLast) || (revision is null && isLast && await source.HasUsersAsync().ConfigureAwait(false)))
        {
            Check(
                await node.Takeover.CopyUsersAsync(
                    file => source.SnapshotAsync(file, stop), withPermissions: revision is not null || isLast).ConfigureAwait(false));
        }
    }

    /// <summary>Switches over at an administrator's request. Neither cluster accepts writes until both are verified to be equal.</summary>
    /// <remarks>
    /// The other cluster is fenced exactly while the replicated state says that a switch is in progress, and permanently once it is done. So an abort changes
    /// the state first and lifts the fence afterwards. If this member loses leadership in between, the next leader lifts it.
    /// </remarks>
    private async Task SwitchAsync(EtcdSource source, SourceWatch watch, ulong cluster, CancellationToken stop)
    {
        var started = clock.GetTimestamp();
        log.TakeoverSwitching(Root.Kv.CurrentRevision);
        string reason;
        try
        {
            await CompareAsync(source).ConfigureAwait(false);  // before the fence blocks any writer
            var fenced = clock.GetTimestamp();
            await source.FenceAsync(node.Status.Raft.Term).ConfigureAwait(false);
            var last = (await source.HeadAsync().ConfigureAwait(false)).Revision;
            while (Root.Kv.CurrentRevision < last && Root.Takeover.Phase == TakeoverPhase.Following)
            {
                await AdvanceAsync(source, watch, cluster, stop).ConfigureAwait(false);
                if (clock.GetElapsedTime(fenced) > _catchUpTimeout)
                {
                    throw new IOException($"revisions {Root.Kv.CurrentRevision + 1} to {last} did not arrive within {_catchUpTimeout.TotalSeconds} s");
                }
            }

            await MirrorUsersAsync(source, isLast: true, stop).ConfigureAwait(false);
            await CompareAsync(source).ConfigureAwait(false);
            Check(await node.Takeover.ReplaceLeasesAsync(await source.LeasesAsync().ConfigureAwait(false)).ConfigureAwait(false));
            Check(await node.Takeover.EndAsync(last).ConfigureAwait(false));
            log.TakeoverDone(last, clock.GetElapsedTime(fenced), clock.GetElapsedTime(started));
            return;
        }
        catch (Exception broken) when (IsBroken(broken))
        {
            reason = Describe(broken);
        }

        // The final step may have been replicated although its reply was lost; in that case this abort is refused.
        Check(await node.Takeover.GiveUpAsync(reason).ConfigureAwait(false));
        log.TakeoverGivenUp(reason);
        await LiftAsync(source).ConfigureAwait(false);
        await MirrorUsersAsync(source, isLast: false, stop).ConfigureAwait(false);             // the copy made for the switch is no longer final
    }

    /// <summary>Lets the other cluster write again after an aborted switch.</summary>
    private async Task LiftAsync(EtcdSource source)
    {
        var term = node.Status.Raft.Term;
        if (Root.Takeover is { IsSwitching: false, Phase: not TakeoverPhase.Done })
        {
            await source.LiftFencesAsync(term).ConfigureAwait(false);
        }
    }

    /// <summary>Compares the hash of all keys and their history at this cluster's revision.</summary>
    /// <exception cref="IOException">They differ.</exception>
    private async Task CompareAsync(EtcdSource source)
    {
        var revision = Root.Kv.CurrentRevision;
        var theirs = await source.HashAsync(revision).ConfigureAwait(false);
        if (theirs.CompactRevision > Root.Kv.CompactRevision)
        {
            Check(await node.Takeover.CompactAsync(theirs.CompactRevision).ConfigureAwait(false));
        }

        var root = Root.Kv;
        var (error, ours) = await Task.Run(() => (KvHasher.HashKv(root, revision, out var hash), hash)).ConfigureAwait(false);
        Check(error);
        if (ours != theirs)
        {
            throw new IOException(
                $"the data differ at revision {revision}: hash {ours.Hash} here and {theirs.Hash} there, "
                    + $"compacted at {ours.CompactRevision} and {theirs.CompactRevision}");
        }
    }

    private static void Check(KvError error)
    {
        if (error != KvError.None)
        {
            throw new StepRefusedException(error);
        }
    }

    private static bool IsBroken(Exception failure) =>
        failure is RpcException or IOException or InvalidDataException or StepRefusedException or UnauthorizedAccessException
            or CryptographicException or NotSupportedException;

    /// <summary>Whether a failure before the first copy persists until an operator changes a flag, so that retrying is useless.</summary>
    private static bool IsRefusal(Exception failure) => failure switch
    {
        RpcException
        {
            StatusCode: StatusCode.InvalidArgument or StatusCode.PermissionDenied or StatusCode.Unauthenticated
            or StatusCode.FailedPrecondition or StatusCode.Unimplemented
        } => true,
        RpcException { Status.DebugException.InnerException: AuthenticationException } => true,
        FileNotFoundException or DirectoryNotFoundException or UnauthorizedAccessException or CryptographicException
            or InvalidDataException or NotSupportedException => true,
        _ => false,
    };

    private static string Describe(Exception failure) =>
        failure is RpcException { Status: var status } ? $"{status.StatusCode}: {status.Detail}" : failure.Message;

    /// <summary>A step was not applied, usually because leadership has changed.</summary>
    private sealed class StepRefusedException(KvError error) : Exception(
        error == KvError.RequestTooLarge
            ? "a value in the source is larger than --max-request-bytes allows here: use the source's limit"
            : $"a step was not replicated: {error}");
}
