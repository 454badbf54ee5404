using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.ZooKeeperTree;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Replication;

public sealed class UnappliedLeaseChangesTests
{
    private const int Leases = 6;

    private readonly RaftLog _log = new();
    private readonly UnappliedLeaseChanges _changes = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_renewal_waits_for_the_last_entry_that_may_change_its_lease_and_for_no_later_one(ulong seed)
    {
        var random = new Prng(seed);
        var lastChanges = new ulong[Leases + 1];
        for (var step = 0; step < 2000; step++)
        {
            var lease = random.NextInt(1, Leases);
            var (request, changesLease) = AnyRequest(random, lease);
            Append(request);
            lastChanges[lease] = changesLease ? _log.LastIndex : lastChanges[lease];
            if (random.NextBool(0.1))
            {
                _log.AppliedTo(_log.Applied + (ulong)random.NextInt((int)(_log.LastIndex - _log.Applied) + 1));
            }

            if (random.NextBool(0.3))
            {
                var renewed = random.NextInt(1, Leases);
                var awaited = _changes.IndexToAwait(_log, _log.LastIndex, new LeaseId(renewed));
                Assert.Equal(Math.Max(_log.Applied, lastChanges[renewed]), Math.Max(_log.Applied, awaited));
            }
        }
    }

    [Fact]
    public void Several_leases_wait_for_the_last_of_their_changes_but_not_beyond_the_read_index()
    {
        Array.ForEach([Revoke(1), Revoke(2), Put("k", "v"), Revoke(3)], Append);

        LeaseId[] batch = [new(2), new(1), new(9)];
        Assert.Equal(2UL, batch.Max(lease => _changes.IndexToAwait(_log, readIndex: 4, lease)));
        Assert.Equal(3UL, _changes.IndexToAwait(_log, readIndex: 3, new LeaseId(3)));
    }

    [Fact]
    public void Every_renewal_waits_for_a_step_of_a_takeover_and_for_an_unknown_module()
    {
        Append(new InternalRaftRequest { Takeover = new TakeoverStep() });
        Assert.Equal(1UL, _changes.IndexToAwait(_log, readIndex: 1, new LeaseId(1)));
        Append(new InternalRaftRequest { Module = new ModuleCommand { Module = 99 } });
        Assert.Equal(2UL, _changes.IndexToAwait(_log, readIndex: 2, new LeaseId(1)));
    }

    private static (InternalRaftRequest Request, bool ChangesLease) AnyRequest(Prng random, long lease) => random.NextInt(15) switch
    {
        0 => (Grant(lease, ttl: 5), true),
        1 => (Revoke(lease), true),
        2 => (new InternalRaftRequest { LeaseCheckpoint = new LeaseCheckpointRequest { Checkpoints = { new LeaseCheckpoint { ID = lease } } } }, true),
        3 => (TreeEntries.Open(lease, lastZxid: 0, [1], timeoutMilliseconds: 4000, ttlSeconds: 4), true),
        4 => (TreeEntries.Close(new SessionRecord(lease, 4000, 1, 0, default)), true),
        5 => (TreeEntries.Resume(lease, lastZxid: 0, [1]), false),
        6 => (new InternalRaftRequest { Module = new ModuleCommand { Module = TreeModule.ModuleId } }, false),
        7 => (Delete("k"), false),
        8 => (Txn("k", "v"), false),
        9 => (Compact(1), false),
        10 => (new InternalRaftRequest { AuthRoleAdd = new AuthRoleAddRequest { Name = "role" } }, false),
        11 => (new InternalRaftRequest { TenantChange = "{}" }, false),
        12 => (new InternalRaftRequest { HistoryRelease = new HistoryRelease() }, false),
        _ => (Put("k", "v", lease), false),
    };

    private void Append(InternalRaftRequest request)
    {
        _log.Append(Entry(_log.LastIndex + 1, request));
        _log.HandOut();
        _log.HandedIsStable();
        _log.CommitTo(_log.LastIndex);
        _log.HandOutCommitted(long.MaxValue);
    }
}
