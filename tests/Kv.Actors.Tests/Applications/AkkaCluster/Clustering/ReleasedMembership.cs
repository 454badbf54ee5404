using Kv.Actors.Clustering;

namespace Kv.Actors.Tests.Clustering;

/// <summary>
/// Models a node of release 0.1.0. It has one key with the short lease, stops for good when it loses that lease, and removes every node whose key is
/// gone. It evicts no silent node, and takes every key under the prefix for a node.
/// </summary>
internal sealed class ReleasedMembership(ClusterNode self, MembershipPolicyActorSetup setup, SimulatedConnection store)
{
    private Task<ClusterView>? _read;
    private IReadOnlyList<AkkaMember> _before = [];
    private Task<IClusterLease>? _granted;
    private long _askedAt;
    private bool _hasEntered;

    public PolicyStep Tick(IReadOnlyList<AkkaMember> members)
    {
        setup.Leases.Check();
        if (!setup.Fence.IsOpen)
        {
            return Out("it could not renew its lease in time");
        }

        var (read, before) = (_read, _before);
        if (read is { IsCompleted: false } && store.GetElapsedTime(_askedAt) < TimeSpan.FromSeconds(2))
        {
            return new PolicyStep.Wait();
        }

        (_read, _before, _askedAt) = (store.ReadAsync(), members, store.GetTimestamp());
        if (read is not { IsCompleted: true, Result: var view })
        {
            return new PolicyStep.Wait();
        }

        if (view[self.Address] is not { } own || own.Uid != self.Uid)
        {
            return _hasEntered ? Out("its lease has expired") : Enter(view);
        }

        _hasEntered = true;
        if (own.IsEvicted)
        {
            return Out("other nodes cannot reach it");
        }

        if (members.Count == 0)
        {
            List<string> through = [.. view.Nodes.Where(node => node.IsIn && node != own).Select(static node => node.Address)];
            return own.IsIn ? new PolicyStep.Join([]) : through.Count > 0 ? new PolicyStep.Join(through) : Out("the nodes that it was joining are gone");
        }

        if (!own.IsIn)
        {
            _ = store.WriteAsync(new ClusterWrite { Puts = [own with { IsIn = true }], Unchanged = [own] });
        }

        return new PolicyStep.Down([.. before.Where(member => members.Any(now => now.Uid == member.Uid) && view[member.Address]?.Uid != member.Uid)]);

        PolicyStep Out(string reason) => members.Count > 0 ? new PolicyStep.Leave(reason) : new PolicyStep.RestartJoin(reason);
    }

    private PolicyStep.Wait Enter(ClusterView view)
    {
        var through = view.Nodes.FirstOrDefault(static node => node is { IsIn: true, IsEvicted: false });
        if (view[self.Address] is not null || (through is null && !view.IsEmpty))
        {
            return new PolicyStep.Wait();
        }

        if (_granted is not { IsCompleted: true })
        {
            _granted = store.GrantAsync(setup.Timeouts.Lease);
            return new PolicyStep.Wait();
        }

        if (setup.Fence.Lease is null)
        {
            setup.Leases.SetShort(_granted.Result, setup.Timeouts.Lease);
            setup.Fence.Open(setup.Leases.Short);
        }

        _ = store.WriteAsync(new ClusterWrite
        {
            Puts = [self with { IsIn = through is null, Lease = _granted.Result.Id }],
            Unchanged = through is null ? [] : [through, self],
            NoneAfter = through is null ? 0 : null,
        });
        return new PolicyStep.Wait();
    }
}
