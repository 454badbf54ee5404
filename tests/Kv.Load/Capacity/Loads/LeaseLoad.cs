using System.Collections.Concurrent;
using Etcdserverpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>Leases without keys, which outlast the run.</summary>
internal sealed class LeaseLoad(LoadClient client) : MemoryLoad(client)
{
    private const int TtlSeconds = 86_400;
    private readonly ConcurrentQueue<long> _granted = [];

    public override Task RunAsync(int amount) => Concurrently.ForAsync(_granted.Count, amount, atOnce: 256, async _ =>
    {
        var lease = await Client.Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = TtlSeconds }, Client.Options);
        _granted.Enqueue(lease.ID);
    });

    public override async Task CheckStoredAsync(LoadClient reader)
    {
        var ids = _granted.ToArray();
        foreach (var index in Sample(ids.Length))
        {
            var lease = await reader.Leases.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = ids[index] }, reader.Options);
            Require(lease.GrantedTTL == TtlSeconds, "a lease is missing");
        }
    }
}
