using Kv.Actors.Model;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class MemoryAccountTests
{
    private static readonly MemoryBudget _budget = new(16 << 20);
    private static readonly MemoryCost _watcher = MemoryCost.Watcher(keyBytes: 32);

    private readonly List<string> _disconnected = [];
    private MemoryAccount _account = new(_budget, new ClientLimits());

    [Fact]
    public void One_client_may_use_nearly_everything_and_is_then_refused_alone()
    {
        var watchers = TakeAll(Client("leaking"), _watcher);

        Assert.InRange((double)watchers * _watcher.Bytes / _budget.SharedBytes, 0.93, 0.94);
        var other = Client("other");
        Assert.All([MemoryCost.TlsConnection, MemoryCost.WatchStream, _watcher], cost => Assert.True(other.TryTake(cost)));
        Assert.Empty(_disconnected);
    }

    [Fact]
    public void The_largest_client_is_disconnected_when_another_needs_its_memory()
    {
        TakeAll(Client("leaking"), _watcher);
        TakeAll(Client("growing"), MemoryCost.WatchStream);

        Assert.Equal(["leaking"], _disconnected);
    }

    [Fact]
    public void A_proxy_at_its_limit_of_connections_still_gets_streams_and_loses_its_newest_connections_to_the_store()
    {
        var connections = Connect(static _ => "proxy");
        Assert.True(connections[0].TryTake(MemoryCost.WatchStream));

        _account.SetStoreBytes(_budget.SharedBytes / 2);

        Assert.InRange((double)_disconnected.Count / connections.Count, 0.4, 0.6);
        Assert.Equal(connections.TakeLast(_disconnected.Count).Reverse().Select(static client => client.Name), _disconnected);
    }

    [Fact]
    public void Small_clients_do_not_displace_each_other_and_leave_a_reserve_of_each_resource()
    {
        var connections = Connect(static number => $"machine {number}");

        Assert.True(connections[0].TryTake(MemoryCost.WatchStream));
        Assert.True(connections[0].TryTake(_watcher));
        Assert.Empty(_disconnected);
    }

    [Fact]
    public void A_tenant_with_many_small_clients_is_refused_first_and_loses_its_newest_to_others()
    {
        var clients = Enumerable.Range(0, 10_000).Select(number => OfTenant($"{number}"));
        var served = clients.TakeWhile(static client => client.TryTake(MemoryCost.WatchStream)).ToList();
        Assert.Empty(_disconnected);

        Assert.All(Enumerable.Range(0, 30), number => Assert.True(Client($"other {number}").TryTake(MemoryCost.WatchStream)));

        Assert.NotEmpty(_disconnected);
        Assert.Equal(served.TakeLast(_disconnected.Count).Reverse().Select(static client => client.Name), _disconnected);
    }

    [Fact]
    public void One_leak_does_not_lock_out_the_other_clients_of_its_tenant()
    {
        TakeAll(OfTenant("leaking"), _watcher);

        Assert.All(Enumerable.Range(0, 30), number => Assert.True(OfTenant($"{number}").TryTake(MemoryCost.WatchStream)));

        Assert.Equal(["leaking"], _disconnected);
    }

    [Fact]
    public void A_grown_buffer_takes_memory_and_is_not_a_further_connection()
    {
        _account = new MemoryAccount(_budget, new ClientLimits(Connections: 4));
        var client = Client("secure");

        client.TryTake(MemoryCost.TlsBuffer, isExempt: true);

        Assert.Equal((MemoryCost.TlsBuffer.Bytes, 0), (_account.UsedBytes, _account.CountOf(ClientResource.Connections)));
        Assert.Equal(3, TakeAll(client, MemoryCost.TlsConnection));
    }

    [Fact]
    public void A_number_that_the_operator_has_set_applies_whatever_memory_is_free()
    {
        _account = new MemoryAccount(_budget, new ClientLimits(Streams: 1000));
        _account.SetStoreBytes(_budget.HeapBytes);

        Assert.Equal(750, TakeAll(Client("leaking"), MemoryCost.WatchStream));
        Assert.Equal(1000, _account.SizeOf(ClientResource.Streams));
        Assert.Empty(_disconnected);
    }

    [Fact]
    public void Data_in_transit_may_use_free_memory_and_keeps_its_reserve_until_the_keys_are_deleted()
    {
        Assert.True(_account.MaxTransitBytes > _budget.HeapBytes / 4);

        _account.SetStoreBytes(_budget.SharedBytes, deletionBytes: _budget.SharedBytes / 2);
        Assert.Equal((_budget.TransitReserveBytes, _budget.TransitReserveBytes), (_account.MaxTransitBytes, _account.TransitExcessBytes));
        Assert.False(_account.IsFull);

        _account.SetStoreBytes(_budget.SharedBytes, deletionBytes: 0);
        Assert.True(_account.IsFull);
        Assert.Equal((_budget.TransitReserveBytes / 2, _budget.TransitReserveBytes / 2), (_account.MaxTransitBytes, _account.TransitExcessBytes));
    }

    [Fact]
    public void Memory_outside_the_heap_is_borrowed_from_it_when_its_own_room_is_used_up()
    {
        _account.AddSocketBytes(_budget.NativeBytes);
        Assert.Equal(0, _account.BorrowedHeapBytes);

        Client("secure").TryTake(MemoryCost.TlsConnection);

        Assert.Equal(MemoryCost.TlsConnection.NativeBytes, _account.BorrowedHeapBytes);
    }

    [Fact]
    public void Random_clients_and_a_changing_store_stay_within_the_account_and_leave_nothing_behind()
    {
        MemoryCost[] costs = [MemoryCost.TlsConnection, MemoryCost.WatchStream, MemoryCost.KeepAliveStream, _watcher];
        var allowance = (3 * _budget.ReserveBytes) + (_budget.HeapBytes / 32);
        var evictions = 0;
        foreach (var seed in TestSeeds.Of(brief: 10, full: 500))
        {
            var random = new Prng((ulong)seed);
            var clients = Enumerable.Range(0, random.NextInt(1, 800)).Select(number => Client($"{number}", $"{random.NextInt(number + 1)}")).ToList();
            var held = clients.ToDictionary(static client => client.Name, static client => (Client: client, Costs: new List<MemoryCost>()));
            for (var step = 0; step < 3000; step++)
            {
                var client = clients[random.NextInt(clients.Count)];
                var cost = costs[random.NextInt(costs.Length)];
                client.CountFor(random.NextInt(1 + (seed % 4)));
                if (random.NextBool(0.01))
                {
                    _account.SetStoreBytes(random.NextInt((int)(_budget.SharedBytes - _budget.LeastClientBytes)));
                }
                else if (client.TryTake(cost))
                {
                    held[client.Name].Costs.Add(cost);
                }

                evictions += _disconnected.Count;
                CloseDisconnected();
                Assert.True(_account.UsedBytes <= _account.TotalBytes + allowance, $"seed {seed}, step {step}");
            }

            _disconnected.AddRange(held.Keys);
            CloseDisconnected();
            _account.SetStoreBytes(0);
            Assert.Equal(0, _account.UsedBytes);

            void CloseDisconnected()
            {
                while (_disconnected is [var name, ..])
                {
                    _disconnected.RemoveAt(0);
                    held[name].Costs.ForEach(held[name].Client.Release);
                    held[name].Costs.Clear();
                }
            }
        }

        Assert.NotEqual(0, evictions);
    }

    private static int TakeAll(ClientAccount client, MemoryCost cost) => Enumerable.Range(0, 1_000_000).TakeWhile(_ => client.TryTake(cost)).Count();

    private ClientAccount Client(string name, string? address = null) =>
        new(_account, name) { Address = address ?? name, Disconnect = () => _disconnected.Add(name) };

    private ClientAccount OfTenant(string name)
    {
        var client = Client(name);
        client.CountFor(tenant: 1);
        return client;
    }

    /// <summary>Opens connections until one is refused.</summary>
    private List<ClientAccount> Connect(Func<int, string> addressOf)
    {
        var clients = Enumerable.Range(0, 1_000_000).Select(number => Client($"connection {number}", addressOf(number)));
        return [.. clients.TakeWhile(static client => client.TryTake(MemoryCost.Connection))];
    }
}
