using System.Diagnostics;
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Services;

/// <summary>etcdserverpb.Maintenance: status, hashes, snapshot, alarms; nothing here stops reads or writes.</summary>
public sealed class MaintenanceService(KvNode node, RequestAuthorizer authorizer, ILogger<MaintenanceService> log)
    : Protos.Etcdserverpb.Maintenance.MaintenanceBase
{
    /// <summary>Header that makes a follower forward a leadership transfer to the leader. The web UI needs it because it can call only one member.</summary>
    internal const string PassesOn = "kv-pass-on";

    private const int SnapshotChunkBytes = 32 * 1024, SnapshotBufferBytes = 1 << 20;

    /// <inheritdoc/>
    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireUserAsync(context).ConfigureAwait(false);
        var raft = node.Status.Raft;
        var response = new StatusResponse
        {
            Header = node.Status.Header(root.Kv.CurrentRevision),
            Version = KvNode.ServerVersion,
            DbSize = root.Kv.Stats.SizeBytes,
            DbSizeInUse = root.Kv.Stats.SizeInUseBytes,
            Leader = raft.Leader,
            RaftIndex = node.Status.CommitIndex,
            RaftAppliedIndex = node.Status.AppliedIndex,
            RaftTerm = raft.Term,
            IsLearner = raft.IsLearner,
            StorageVersion = KvNode.ApiVersion,
            DbSizeQuota = node.Settings.QuotaBytes,
            KvactorsVersion = HelpFormatter.OwnVersion,
            DowngradeInfo = new DowngradeInfo { Enabled = root.DowngradeTarget is not null, TargetVersion = root.DowngradeTarget ?? "" },
        };
        if (!raft.HasLeader)
        {
            response.Errors.Add(ErrorMap.Text(KvError.NoLeader));
        }

        if (node.LostValues is { } lost)
        {
            response.Errors.Add($"kvactors: {lost}");
        }

        var keyLimit = node.KeyMemoryLimit;
        if (keyLimit.IsReachedBy(root.Kv.Stats))
        {
            response.Errors.Add($"kvactors: {keyLimit.DescribeFull(root.Kv.Stats)}");
        }

        foreach (var alarm in root.Alarms.All)
        {
            response.Errors.Add(alarm.MemberID == 0
                ? $"alarm:{AlarmName(alarm.Alarm)} "        // Go's text of a message ends with a blank
                : $"memberID:{alarm.MemberID} alarm:{AlarmName(alarm.Alarm)} ");
        }

        return response;
    }

    /// <inheritdoc/>
    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        return await node.HashAsync(() =>
        {
            var started = Stopwatch.GetTimestamp();
            var hash = HashOf(root);
            node.Metrics.HashDuration.RecordSince(started);
            return new HashResponse { Header = node.Status.Header(root.Kv.CurrentRevision), Hash = hash };
        }, context.CancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context)
    {
        await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        return await node.HashAsync(() =>
        {
            var started = Stopwatch.GetTimestamp();
            if (node.PublishedState.FindHash(request.Revision, out var hash, out var current) is var error and not KvError.None)
            {
                throw ErrorMap.Exception(error);
            }

            node.Metrics.HashRevisionDuration.RecordSince(started);
            return new HashKVResponse
            {
                Header = node.Status.Header(current),
                Hash = hash.Hash,
                CompactRevision = hash.CompactRevision,
                HashRevision = hash.HashRevision,
            };
        }, context.CancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task Snapshot(SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        var memory = context.Features()?.Get<ClientMemory>();
        var roleBytes = root.Auth.Roles.Values.Select(static role => 2L * role.CalculateSize()).DefaultIfEmpty().Max();       // a role is buffered whole
        var bytes = SnapshotBufferBytes + roleBytes + (root.Kv.Stats.Keys * nint.Size);        // a reference to each key, in revision order
        if (memory is { IsBehind: true })
        {
            throw new RpcException(new Status(CallMonitor.BehindCodeFor(node.Memory.Limits), CallMonitor.BehindText));
        }

        memory?.Hold(bytes, HeldFor.Head);
        try
        {
            if (memory is { IsEvicted: true })
            {
                throw ErrorMap.Exception(KvError.RequestTooManyRequests);
            }

            await SendSnapshotAsync(responseStream, context).ConfigureAwait(false);
        }
        finally
        {
            memory?.Hold(-bytes, HeldFor.Head);
        }
    }

    private async Task SendSnapshotAsync(IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        var started = Stopwatch.GetTimestamp();
        await using var snapshot = await OpenSnapshotAsync(context.CancellationToken).ConfigureAwait(false);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var left = snapshot.Length;
        log.SnapshotSending(snapshot.Length);
        while (left > 0)
        {
            var chunk = new byte[Math.Min(SnapshotChunkBytes, left)];
            await ReadSnapshotAsync(snapshot, chunk, context.CancellationToken).ConfigureAwait(false);
            left -= chunk.Length;
            hash.AppendData(chunk);
            await responseStream.WriteAsync(new SnapshotResponse
            {
                RemainingBytes = (ulong)left,
                Blob = UnsafeByteOperations.UnsafeWrap(chunk),
                Version = KvNode.ApiVersion,
            }).ConfigureAwait(false);
        }

        await responseStream.WriteAsync(new SnapshotResponse
        {
            Blob = UnsafeByteOperations.UnsafeWrap(hash.GetHashAndReset()),
            Version = KvNode.ApiVersion,
        }).ConfigureAwait(false);
        node.Metrics.SnapshotDuration.RecordSince(started);
        log.SnapshotSent(snapshot.Length, Stopwatch.GetElapsedTime(started));
    }

    private async Task<Stream> OpenSnapshotAsync(CancellationToken cancel)
    {
        try
        {
            // Refuse a partial store: restoring its snapshot would silently lose the other keys.
            return await node.OpenSnapshotAsync(
                cancel, () => node.PublishedState.Current is { Kv.IsPartial: false } root
                    ? root
                    : throw ErrorMap.Exception(KvError.TakeoverCopying)).ConfigureAwait(false);
        }
        catch (IncompleteStateException incomplete)
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, incomplete.Message));     // clients would retry UNAVAILABLE, and hide the reason
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw ErrorMap.Exception(KvError.Stopped);
        }
    }

    private static async ValueTask ReadSnapshotAsync(Stream snapshot, Memory<byte> chunk, CancellationToken cancel)
    {
        try
        {
            await snapshot.ReadExactlyAsync(chunk, cancel).ConfigureAwait(false);
        }
        catch (IOException failed)
        {
            var code = ErrorMap.OfFailedRead(failed) is { } error ? ErrorMap.Code(error) : StatusCode.Unknown;
            throw new RpcException(new Status(code, failed.Message));
        }
    }

    /// <inheritdoc/>
    public override async Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context)
    {
        await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        var started = Stopwatch.GetTimestamp();
        node.Metrics.DefragmentInflight.Add(1);
        log.DefragmentStarting();
        try
        {
            await node.DefragmentAsync(context.CancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!context.CancellationToken.IsCancellationRequested)
        {
            throw ErrorMap.Exception(KvError.Stopped);
        }
        catch (IOException failed)
        {
            log.DefragmentFailed(failed.Message);
            throw new RpcException(new Status(StatusCode.Unknown, failed.Message));
        }
        finally
        {
            node.Metrics.DefragmentInflight.Add(-1);
        }

        node.Metrics.DefragmentDuration.RecordSince(started);
        log.DefragmentFinished(Stopwatch.GetElapsedTime(started));
        return new DefragmentResponse();
    }

    /// <inheritdoc/>
    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        // In etcd an undefined action or alarm only returns an empty response, so it must not enter the log.
        if (!Enum.IsDefined(request.Action) || (!Enum.IsDefined(request.Alarm) && request.Action != AlarmRequest.Types.AlarmAction.Get))
        {
            var root = await authorizer.RequireUserAsync(context).ConfigureAwait(false);
            return new AlarmResponse { Header = node.Status.Header(root.Kv.CurrentRevision) };
        }

        if (request.Action != AlarmRequest.Types.AlarmAction.Get)
        {
            await authorizer.RequireAdminAsync(context, linearizable: true).ConfigureAwait(false);
        }

        return await authorizer.ProposeAsync<AlarmResponse>(new InternalRaftRequest { Alarm = request }, context).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        var isLeader = node.Status.Raft.IsLeader;
        if (!isLeader && context.Header(PassesOn) is null)
        {
            throw ErrorMap.Exception(KvError.NotLeader);
        }

        var target = new NodeId(request.TargetID);
        if (root.Members.Find(target) is not { IsLearner: false })
        {
            throw ErrorMap.Exception(KvError.BadLeaderTransferee);
        }

        var started = Stopwatch.GetTimestamp();
        var error = isLeader
            ? await node.TransferLeaderAsync(target, context.CancellationToken).ConfigureAwait(false)
            : await new MemberInsight(node).TransferLeaderAsync(target).ConfigureAwait(false);
        if (error != KvError.None)
        {
            log.TransferFailed(node.Status.Self, target, ErrorMap.Text(error));
            throw ErrorMap.Exception(error);
        }

        log.TransferFinished(node.Status.Self, target, Stopwatch.GetElapsedTime(started));
        return new MoveLeaderResponse();
    }

    /// <inheritdoc/>
    public override async Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context, linearizable: true).ConfigureAwait(false);
        var change = new DowngradeInfoSet();
        switch (request.Action)
        {
            case DowngradeRequest.Types.DowngradeAction.Validate:
            case DowngradeRequest.Types.DowngradeAction.Enable:
                if (DowngradeRules.Check(request.Version, root.ClusterVersion, root.DowngradeTarget, out var target) is var refused and not KvError.None)
                {
                    throw ErrorMap.Exception(refused);
                }

                (change.Enabled, change.Version) = (true, target);
                break;
            case DowngradeRequest.Types.DowngradeAction.Cancel:
                break;                                         // succeeds even without a downgrade in progress, as in etcd 3.6
            default:
                throw ErrorMap.Exception(KvError.UnknownMethod);
        }

        if (request.Action != DowngradeRequest.Types.DowngradeAction.Validate)
        {
            await authorizer.ProposeAsync<EmptyResponse>(new InternalRaftRequest { DowngradeInfoSet = change }, context).ConfigureAwait(false);
        }

        var current = node.PublishedState.Current;
        return new DowngradeResponse
        {
            Header = node.Status.Header(current.Kv.CurrentRevision),
            Version = current.ClusterVersion?[..current.ClusterVersion.LastIndexOf('.')] ?? "",
        };
    }

    private static uint HashOf(StoreRoot root)
    {
        try
        {
            return DatabaseHash.Compute(root);
        }
        catch (LostValueException)
        {
            throw ErrorMap.Exception(KvError.ValueLost);
        }
    }

    private static string AlarmName(AlarmType alarm) => alarm switch
    {
        AlarmType.Nospace => "NOSPACE",
        AlarmType.Corrupt => "CORRUPT",
        _ => "NONE",
    };
}
