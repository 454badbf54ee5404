using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Simulation.Machines;
using Kv.Testing.History;
using KvNode = Kv.Actors.Node.KvNode;

namespace Kv.Simulation.Clients;

/// <summary>
/// A client that grants leases, attaches keys, keeps some alive for a while, and lets them expire. With them it holds a lock and
/// writes with its fencing token.
/// </summary>
internal sealed class LeaseClient(KvCalls calls)
{
    /// <summary>The start of the message about a lease that a renewal has reached in time.</summary>
    public const string WaitingRule = "lease expired while its renewal waited";

    private const string Lock = "lock/a";
    private const string Guarded = "guarded/a";
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    private readonly List<LeaseLog> _logs = [];
    private readonly HashSet<long> _revoked = [];
    private int _taken;

    /// <summary>The lifetimes of its leases.</summary>
    public IReadOnlyList<LeaseLog> Leases => _logs;

    private CallKind Kind => calls.Caller.World.Setup.Plan.Calls;

    /// <summary>Runs until it is told to stop.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (!stopped())
        {
            await OneAsync(stopped);
            await calls.Caller.Sleep(TimeSpan.FromMilliseconds(calls.Caller.Random.NextInt(10, 2000)));
        }
    }

    /// <summary>Runs overlapping leases that it revokes and then renews, until it is told to stop. No such renewal may succeed.</summary>
    public async Task RunRevocationsAsync(Func<bool> stopped)
    {
        var leases = new List<Task>();
        while (!stopped())
        {
            leases.Add(RevokeAndRenewAsync());
            await calls.Caller.Sleep(TimeSpan.FromMilliseconds(calls.Caller.Random.NextInt(100, 1000)));
        }

        foreach (var lease in leases)
        {
            await lease;
        }
    }

    /// <summary>The renewal goes to each member that believes to lead. Its store may lack the revocation, or it may have been replaced.</summary>
    private async Task RevokeAndRenewAsync()
    {
        const int ttl = 8;
        if (await GrantAsync(ttl) is not { } lease)
        {
            return;
        }

        await calls.Caller.Sleep(TimeSpan.FromMilliseconds(calls.Caller.Random.NextInt(4000)));
        _revoked.Add(lease.Id);
        if (await calls.AskAsync(calls.AnyMember(), new KvRequest.Revoke(lease.Id)) is null)
        {
            return;
        }

        var leaders = calls.Caller.World.Used.Where(static machine => machine.Process?.Raft is { Role: Role.Leader });
        List<Task> renewals = [.. leaders.Select(leader => KeepAliveAsync(leader, lease, ttl))];
        foreach (var renewal in renewals)
        {
            await renewal;
        }
    }

    private async Task OneAsync(Func<bool> stopped)
    {
        var random = calls.Caller.Random;
        var ttl = random.NextInt(2, 9);
        if (await GrantAsync(ttl) is not { } lease)
        {
            return;
        }

        if (random.NextBool(0.5))
        {
            await LockAsync(lease);
        }
        else
        {
            await calls.AskAsync(calls.AnyMember(), new KvRequest.Put($"leased/{calls.Caller.Number}", $"{lease.Id}", lease.Id));
        }

        for (var rounds = random.NextInt(6); rounds > 0 && !stopped(); rounds--)
        {
            await calls.Caller.Sleep(TimeSpan.FromSeconds(ttl / 3.0 * (0.5 + random.NextDouble())));
            if (!await KeepAliveAsync(calls.AnyMember(), lease, ttl))
            {
                return;
            }

            if (random.NextBool(0.5))
            {
                await WriteGuardedAsync(lease);
            }
        }

        if (random.NextBool(0.3))
        {
            _revoked.Add(lease.Id);
            await calls.AskAsync(calls.AnyMember(), new KvRequest.Revoke(lease.Id));
        }
    }

    private async Task<LeaseLog?> GrantAsync(int ttl)
    {
        var id = (calls.Caller.Number * 1_000_000L) + ++_taken;
        var to = calls.AnyMember();
        var call = calls.History.Mark();
        var grant = new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = id, TTL = ttl } };
        var reply = await calls.Caller.Call(to, node => KvCalls.ProposeAsync<LeaseGrantResponse>(node, grant, call: Kind), _patience);
        var answer = !reply.Answered || !reply.Value.Ok ? LeaseAnswer.Unknown : LeaseAnswer.Alive;
        var span = TimeSpan.FromSeconds(reply.Value.Value?.TTL ?? ttl);
        var granted = new LeaseCall(calls.Name, call, answer == LeaseAnswer.Alive ? calls.History.Mark() : Moment.Never, answer, span);
        calls.Caller.World.Trace?.Write($"{calls.Name} lease {id:x} at n{to.Number}: {granted}");
        if (reply.How == Ending.Refused || (reply.Answered && !reply.Value.Ok && KvCalls.IsSure(reply.Value.Error)))
        {
            return null;
        }

        var log = new LeaseLog(id, granted);
        _logs.Add(log);
        return answer == LeaseAnswer.Alive ? log : null;
    }

    /// <returns>Whether the lease may still be alive.</returns>
    private async Task<bool> KeepAliveAsync(SimMachine to, LeaseLog lease, int ttl)
    {
        var call = calls.History.Mark();
        var reply = await calls.Caller.Call(
            to, node => !LearnerRule.Allows(node.Status.Raft, Kind)
                ? Task.FromResult(new KeepAliveReply(KvError.NotSupportedForLearner, 0))
                : RenewAndCheckAsync(node, new LeaseId(lease.Id)), _patience);
        var answer = !reply.Answered || reply.Value.Error != KvError.None ? LeaseAnswer.Unknown
            : reply.Value.TtlSeconds > 0 ? LeaseAnswer.Alive : LeaseAnswer.Gone;
        var kept = new LeaseCall(
            calls.Name, call, answer == LeaseAnswer.Unknown ? Moment.Never : calls.History.Mark(), answer,
            TimeSpan.FromSeconds(answer == LeaseAnswer.Alive ? reply.Value.TtlSeconds : ttl));
        calls.Caller.World.Trace?.Write($"{calls.Name} renews lease {lease.Id:x} at n{to.Number}: {kept}");
        lease.Add(kept);
        return answer != LeaseAnswer.Gone;
    }

    /// <summary>Checks that a lease that is alive when its renewal reaches the leader is still alive at the answer, unless it is inherited.</summary>
    private async Task<KeepAliveReply> RenewAndCheckAsync(KvNode node, LeaseId lease)
    {
        var raft = node.Status.Raft;
        var wasAlive = raft.IsLeader && node.Leases.Lessor.TryRemaining(lease, out var remaining, out _) && remaining > TimeSpan.Zero
            && node.PublishedState.Current.AppliedTerm == raft.Term;
        var wasInherited = node.PublishedState.Current.LeaseKeys.IsInherited(lease);
        var reply = await calls.Caller.World.RenewAt(node, lease);
        var mayFail = _revoked.Contains(lease.Value) || wasInherited || node.PublishedState.Current.LeaseKeys.IsInherited(lease);
        if (wasAlive && reply is { Error: KvError.None, TtlSeconds: 0 } && node.Status.Raft == raft && !mayFail)
        {
            calls.Caller.World.Checker?.Found(new ViolationException($"{WaitingRule}: {lease} in term {raft.Term}"));
        }

        return reply;
    }

    /// <summary>The lock is a key. Its creator holds the lock, and the key's create revision is the fencing token.</summary>
    private async Task LockAsync(LeaseLog lease) => await calls.AskAsync(calls.AnyMember(), new KvRequest.Txn(
        [new KvCompare(Lock, CompareOf.Version)], [new KvRequest.Put(Lock, $"{lease.Id}", lease.Id)], [new KvRequest.Range(Lock)]));

    /// <summary>Writes only while it really holds the lock: the store compares the fencing token when it applies the write.</summary>
    private async Task WriteGuardedAsync(LeaseLog lease) => await calls.AskAsync(calls.AnyMember(), new KvRequest.Txn(
        [new KvCompare(Lock, CompareOf.Value, Value: $"{lease.Id}")], [new KvRequest.Put(Guarded, $"{lease.Id}")], []));
}
