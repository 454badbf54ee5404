using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Chaos.Pressure.Store;

/// <summary>The calls that must succeed after the load.</summary>
internal sealed class StoreChecks(PressureCluster cluster, Evidence evidence, CancellationToken cancellation)
{
    private static readonly TimeSpan _recovery = TimeSpan.FromSeconds(90);

    /// <summary>Reads every key that the load may have changed, from each member.</summary>
    public Task ReadAllAsync() => Task.WhenAll(cluster.Members.Select(ReadAllAsync));

    /// <summary>Deletes those keys in one request, as an operator of a full store would, and waits until each member has applied it.</summary>
    public async Task DeleteAllAsync()
    {
        var request = new DeleteRangeRequest { Key = Keys.Prefix.ToBytes(), RangeEnd = Keys.EndOf(Keys.Prefix).ToBytes() };
        await CallAsync(cluster.Members[0], (kv, options) => kv.DeleteRangeAsync(request, options));
        await Task.WhenAll(cluster.Members.Select(member => ListAsync(member, Witness.Prefix)));
    }

    /// <summary>Compacts the history and clears the alarms, so that the store takes writes again if the load has filled it.</summary>
    public async Task FreeSpaceAsync()
    {
        var member = cluster.Members[0];
        var newest = await CallAsync(member, (kv, options) => kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Keys.Prefix.ToBytes() }, options));
        var maintenance = new Maintenance.MaintenanceClient(cluster.ChannelTo(member));
        try
        {
            await CallAsync(member, (kv, options) => kv.CompactAsync(new CompactionRequest { Revision = newest.Header.Revision, Physical = true }, options));
        }
        catch (RpcException compacted) when (compacted.StatusCode == StatusCode.OutOfRange)
        {
            return;                                            // the load has compacted, and left nothing to delete
        }

        foreach (var alarm in (await maintenance.AlarmAsync(new AlarmRequest(), cancellationToken: cancellation)).Alarms)
        {
            var clear = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = alarm.Alarm, MemberID = alarm.MemberID };
            await maintenance.AlarmAsync(clear, cancellationToken: cancellation);
        }
    }

    public async Task CheckWitnessAsync(Witness witness)
    {
        foreach (var member in cluster.Members)
        {
            witness.Check(await ListAsync(member, Witness.Prefix));
        }
    }

    private async Task ReadAllAsync(PressureMember member)
    {
        var request = new RangeRequest { Key = Keys.Prefix.ToBytes(), RangeEnd = Keys.EndOf(Keys.Prefix).ToBytes(), Limit = 1000 };
        while (true)
        {
            var page = await CallAsync(member, (kv, options) => kv.RangeAsync(request, options));
            foreach (var entry in page.Kvs)
            {
                evidence.Received(entry.Key.Span, entry.Value.Span);
            }

            if (!page.More)
            {
                return;
            }

            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
        }
    }

    private Task<RangeResponse> ListAsync(PressureMember member, string prefix) =>
        CallAsync(member, (kv, options) => kv.RangeAsync(new RangeRequest { Key = prefix.ToBytes(), RangeEnd = Keys.EndOf(prefix).ToBytes() }, options));

    /// <summary>Repeats a call while the member is still electing a leader, or catching up.</summary>
    private async Task<T> CallAsync<T>(PressureMember member, Func<KV.KVClient, CallOptions, AsyncUnaryCall<T>> call)
    {
        var kv = new KV.KVClient(cluster.ChannelTo(member));
        var deadline = DateTime.UtcNow + _recovery;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (true)
        {
            try
            {
                return await call(kv, new CallOptions(deadline: deadline, cancellationToken: cancellation));
            }
            catch (RpcException failure) when (failure.StatusCode is StatusCode.Unavailable or StatusCode.Unknown && DateTime.UtcNow < deadline)
            {
                await pace.WaitForNextTickAsync(cancellation);
            }
        }
    }
}
