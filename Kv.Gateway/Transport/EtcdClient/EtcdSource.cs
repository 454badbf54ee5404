using System.Collections.Concurrent;
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Gateway.Config;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.EtcdClient;

/// <summary>A connection to one member of the etcd cluster that is being taken over. Calls fail with <see cref="RpcException"/>.</summary>
internal sealed class EtcdSource : IDisposable
{
    private const int LeasesAtOnce = 64;

    private static readonly Version _oldest = new(3, 4);

    /// <summary>Timeout for calls that read every key.</summary>
    private static readonly TimeSpan _hashTimeout = TimeSpan.FromMinutes(5);

    private readonly EtcdConnection _connection;
    private readonly Api.KV.KVClient _kv;
    private readonly Api.Lease.LeaseClient _lease;
    private readonly Api.Maintenance.MaintenanceClient _maintenance;
    private readonly Api.Auth.AuthClient _auth;

    private EtcdSource(EtcdConnection connection) => (_connection, _kv, _lease, _maintenance, _auth) =
        (connection, new(connection.Channel), new(connection.Channel), new(connection.Channel), new(connection.Channel));

    /// <summary>The lowest possible key. As a range end it means no upper bound.</summary>
    public static ByteString FirstKey { get; } = ByteString.CopyFrom(0);

    /// <summary>Connects, and logs in if a user is given.</summary>
    /// <exception cref="IOException">The certificate, key, CA or password file cannot be read.</exception>
    public static async Task<EtcdSource> ConnectAsync(TakeoverOptions options, KvUrl endpoint, TimeProvider clock) => new(await EtcdConnection.OpenAsync(
        new EtcdClientOptions
        {
            CaFile = options.CaFile,
            CertFile = options.CertFile,
            KeyFile = options.KeyFile,
            User = options.User,
            Password = options.ReadPassword(),
        },
        new Uri(endpoint.ToString()),
        clock).ConfigureAwait(false));

    /// <summary>Checks up front that the source has a tested version and that the user is an administrator.</summary>
    /// <exception cref="NotSupportedException">The version is too old.</exception>
    public async Task CheckAsync()
    {
        var text = (await _maintenance.StatusAsync(new StatusRequest(), _connection.Call()).ConfigureAwait(false)).Version;
        if (Version.TryParse(text.Split('-')[0], out var version) && version < _oldest)
        {
            throw new NotSupportedException($"it is etcd {text}, and a take-over needs {_oldest} or later");
        }

        await HasUsersAsync().ConfigureAwait(false);           // fails unless the user is an administrator
    }

    /// <summary>The cluster's id and its newest revision, which holds every write acknowledged before.</summary>
    public async Task<(ulong Cluster, long Revision)> HeadAsync()
    {
        var header = (await _kv.RangeAsync(new RangeRequest { Key = FirstKey, CountOnly = true }, _connection.Call()).ConfigureAwait(false)).Header;
        return (header.ClusterId, header.Revision);
    }

    /// <summary>Writes a snapshot to a stream.</summary>
    /// <exception cref="IOException">The snapshot arrived incomplete or damaged.</exception>
    public async Task SnapshotAsync(Stream target, CancellationToken cancel)
    {
        using var call = _maintenance.Snapshot(new SnapshotRequest(), _connection.Stream(cancel));
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var last = ByteString.Empty;                           // the last chunk is the hash of all earlier chunks
        while (await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false))
        {
            hash.AppendData(last.Span);
            target.Write(last.Span);
            last = call.ResponseStream.Current.Blob;
        }

        if (!hash.GetHashAndReset().AsSpan().SequenceEqual(last.Span))
        {
            throw new IOException("the snapshot arrived incomplete or damaged");
        }
    }

    /// <summary>Watches all keys from a revision on.</summary>
    public SourceWatch Watch(long revision) => new(new Api.Watch.WatchClient(_connection.Channel).Watch(_connection.Stream()), revision);

    /// <summary>Finds the compact revision by binary search, because no call reports it without reading every key.</summary>
    /// <param name="from">A revision at or below it.</param>
    /// <param name="to">A revision that can be read.</param>
    public async Task<long> FindCompactRevisionAsync(long from, long to)
    {
        while (from < to)
        {
            var middle = from + ((to - from) / 2);
            if (await IsReadableAsync(middle).ConfigureAwait(false))
            {
                to = middle;
            }
            else
            {
                from = middle + 1;
            }
        }

        return to;
    }

    /// <summary>The hash of all keys at a revision. Reads every key.</summary>
    public async Task<KvHash> HashAsync(long revision)
    {
        var hash = await _maintenance.HashKVAsync(new HashKVRequest { Revision = revision }, _connection.Call(_hashTimeout)).ConfigureAwait(false);
        return new KvHash(hash.Hash, hash.CompactRevision, revision);
    }

    /// <summary>Makes the cluster refuse every write.</summary>
    /// <remarks>Raises the CORRUPT alarm, which blocks puts, deletes, lease grants and lease expiry. Reads, watches and keep-alives still work.</remarks>
    /// <param name="term">The calling leader's term. It identifies the alarm in place of a member id; real ids are hashes and far larger.</param>
    public async Task FenceAsync(ulong term) => await _maintenance.AlarmAsync(
        new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt, MemberID = term },
        _connection.Call()).ConfigureAwait(false);

    /// <summary>Lets the cluster write again by clearing the alarms of leaders up to a term. A later leader's alarm stays.</summary>
    public async Task LiftFencesAsync(ulong term)
    {
        var alarms = await _maintenance.AlarmAsync(
            new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get, Alarm = AlarmType.Corrupt }, _connection.Call()).ConfigureAwait(false);
        foreach (var fence in alarms.Alarms.Where(alarm => alarm.MemberID != 0 && alarm.MemberID <= term))
        {
            await _maintenance.AlarmAsync(
                new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = AlarmType.Corrupt, MemberID = fence.MemberID },
                _connection.Call()).ConfigureAwait(false);
        }
    }

    /// <summary>The auth revision; null for etcd older than 3.5, which does not report it.</summary>
    public async Task<ulong?> AuthRevisionAsync()
    {
        try
        {
            return (await _auth.AuthStatusAsync(new AuthStatusRequest(), _connection.Call()).ConfigureAwait(false)).AuthRevision;
        }
        catch (RpcException old) when (old.StatusCode == StatusCode.Unimplemented)
        {
            return null;
        }
    }

    public async Task<bool> HasUsersAsync() => (await _auth.UserListAsync(new AuthUserListRequest(), _connection.Call()).ConfigureAwait(false)).Users.Count > 0;

    /// <summary>All leases with their remaining TTLs. Each is at least a second, so that an expired lease still deletes its keys here.</summary>
    public async Task<IReadOnlyList<LeaseInfo>> LeasesAsync()
    {
        var found = new ConcurrentBag<LeaseInfo>();
        var leases = await _lease.LeaseLeasesAsync(new LeaseLeasesRequest(), _connection.Call()).ConfigureAwait(false);
        await Parallel.ForEachAsync(leases.Leases, new ParallelOptions { MaxDegreeOfParallelism = LeasesAtOnce }, async (lease, _) =>
        {
            var time = await _lease.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = lease.ID }, _connection.Call()).ConfigureAwait(false);
            if (time.GrantedTTL > 0)
            {
                found.Add(new LeaseInfo(new LeaseId(lease.ID), time.GrantedTTL, Math.Max(1, time.TTL)));
            }
        }).ConfigureAwait(false);
        return [.. found.OrderBy(static lease => lease.Id.Value)];
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    private async Task<bool> IsReadableAsync(long revision)
    {
        try
        {
            await _kv.RangeAsync(
                new RangeRequest { Key = FirstKey, CountOnly = true, Revision = revision, Serializable = true }, _connection.Call()).ConfigureAwait(false);
            return true;
        }
        catch (RpcException compacted) when (compacted.StatusCode == StatusCode.OutOfRange)
        {
            return false;
        }
    }
}
