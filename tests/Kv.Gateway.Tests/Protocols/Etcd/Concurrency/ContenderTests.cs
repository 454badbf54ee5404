using System.Text;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Concurrency;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Concurrency;

/// <summary>Tests the queue of a lock directly on a store, without node and network.</summary>
public sealed class ContenderTests
{
    private readonly StateMachine _store = new(new NodeId(1), quotaBytes: 0);

    [Theory]
    [InlineData(0x1f4, "m/1f4")]
    [InlineData(long.MaxValue, "m/7fffffffffffffff")]
    [InlineData(-5, "m/-5")]                                   // as Go prints it
    [InlineData(long.MinValue, "m/-8000000000000000")]
    public void The_key_is_the_one_that_etcds_clients_use(long lease, string key) =>
        Assert.Equal(key, new Contender(ByteString.CopyFromUtf8("m"), lease).Key.ToStringUtf8());

    [Fact]
    public void The_same_lease_finds_its_position_and_value_again()
    {
        Grant(1);
        var (first, again) = (Of("m", 1), Of("m", 1));
        Assert.True(first.Entered(Apply(first.Enter(ByteString.CopyFromUtf8("v"))), out var none));
        Assert.True(again.Entered(Apply(again.Enter(ByteString.Empty)), out var held));
        Assert.Equal((null, "v", true, false, first.Revision), (none, held?.ToStringUtf8(), first.IsNew, again.IsNew, again.Revision));
    }

    [Fact]
    public void A_name_extended_by_a_slash_or_a_letter_is_a_different_queue()
    {
        Grant(1);
        Assert.All(["m", "m/n", "mm", "", "/"], name =>
        {
            var contender = Of(name, 1);
            // "m/n/1" lies under "m/" as well, as with etcd's clients; it came later, so "m" keeps its owner.
            Assert.True(contender.Entered(Apply(contender.Enter(ByteString.Empty)), out _), name);
        });
    }

    [Fact]
    public void A_contender_that_lost_its_key_cannot_proclaim_or_delete_the_key_of_its_successor()
    {
        Grant(1);
        var (old, current) = (Of("m", 1), Of("m", 1));
        old.Entered(Apply(old.Enter(ByteString.Empty)), out _);
        Apply(old.Leave());
        Assert.True(current.Entered(Apply(current.Enter(ByteString.Empty)), out _));
        Assert.False(Apply(old.Proclaim(ByteString.CopyFromUtf8("late"))).Succeeded);
        Assert.False(Apply(old.Leave()).Succeeded);
        Assert.Equal(Standing.Gone, Contender.StandingOf(Apply(old.Check()), out _));
        Assert.Equal(Standing.Owner, Contender.StandingOf(Apply(current.Check()), out _));
    }

    /// <summary>Compares random joins, leaves and lease expiries with a list: its head owns the lock, and each contender waits for its predecessor.</summary>
    [Fact]
    public void Contenders_own_the_lock_in_order_of_arrival()
    {
        var seed = TestSeeds.First;
        var random = new Random(seed);
        var queue = new List<Contender>();
        var (next, lastOwner) = (1L, 0L);
        for (var step = 0; step < 2_000; step++)
        {
            switch (random.Next(3))
            {
                case 0 when queue.Count < 8:
                    Grant(next);
                    var comes = Of("m", next++);
                    Assert.True(comes.Entered(Apply(comes.Enter(ByteString.Empty)), out _) == (queue.Count == 0), $"seed {seed}, step {step}");
                    queue.Add(comes);
                    break;
                case 1 when queue.Count > 0:
                    var leaves = queue[random.Next(queue.Count)];
                    queue.Remove(leaves);
                    Assert.True(Apply(leaves.Leave()).Succeeded, $"seed {seed}, step {step}");
                    break;
                case 2 when queue.Count > 0:
                    var expires = queue[random.Next(queue.Count)];
                    queue.Remove(expires);
                    _store.Apply(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = expires.Lease } });
                    Assert.True(Contender.StandingOf(Apply(expires.Check()), out _) == Standing.Gone, $"seed {seed}, step {step}");
                    break;
            }

            for (var i = 0; i < queue.Count; i++)
            {
                var standing = Contender.StandingOf(Apply(queue[i].Check()), out var before);
                Assert.True(
                    standing == (i == 0 ? Standing.Owner : Standing.Waiting) && before == (i == 0 ? null : queue[i - 1].Key),
                    $"seed {seed}, step {step}, place {i}");
            }

            if (queue.Count > 0)
            {
                Assert.True(queue[0].Revision >= lastOwner, $"seed {seed}, step {step}: a later owner has a lower fencing token");
                lastOwner = queue[0].Revision;
            }
        }
    }

    [Fact]
    public void An_observer_follows_one_leader_until_its_key_is_deleted()
    {
        var observed = new ObservedLeader(null);
        Assert.False(observed.IsProclamation(Change("e/9", isDeleted: true)));      // of an earlier leader
        Assert.False(observed.IsGone);
        Assert.True(observed.IsProclamation(Change("e/1")));                        // the first to arrive leads
        Assert.False(observed.IsProclamation(Change("e/2")));                       // a candidate
        Assert.True(observed.IsProclamation(Change("e/1")));
        Assert.False(observed.IsProclamation(Change("e/2", isDeleted: true)));
        Assert.False(observed.IsGone);
        Assert.False(observed.IsProclamation(Change("e/1", isDeleted: true)));
        Assert.True(observed.IsGone);
        Assert.False(observed.IsProclamation(Change("e/1")));                       // it may be behind others now, so it must be looked up
    }

    private static Contender Of(string name, long lease) => new(ByteString.CopyFromUtf8(name), lease);

    private static KeyVersion Change(string key, bool isDeleted = false) =>
        isDeleted
            ? KeyVersion.Tombstone(Encoding.UTF8.GetBytes(key), new Revision(2, 0))
            : new KeyVersion(Encoding.UTF8.GetBytes(key), Array.Empty<byte>(), new Revision(2, 0), 2, 1, LeaseId.None);

    private void Grant(long lease) => _store.Apply(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = lease, TTL = 60 } });

    private TxnResponse Apply(TxnRequest request)
    {
        Assert.Equal(KvError.None, RequestValidation.CheckTxn(request));
        var applied = _store.Apply(new InternalRaftRequest { Txn = request });
        Assert.Equal(KvError.None, applied.Error);
        return Assert.IsType<TxnResponse>(applied.Response);
    }
}
