using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Decides from the replicated store which nodes are in the Akka cluster; gossip only carries out the decision. Uses no clock or network.</summary>
/// <remarks>
/// Each node has a registration and a heartbeat key. It runs its actors only while it holds the heartbeat key's lease. Resuming rewrites the
/// registration and eviction deletes it, both on condition that it is unchanged, so only one of them succeeds. A node without keys has therefore
/// stopped for good or has not joined yet, and can be removed safely. Nodes with another actor system name belong to another cluster.
/// <code>
///  no keys                       the first node writes its keys, on condition that there are none, and starts a cluster
///  a key says "in"               other nodes write their keys, on condition that it is unchanged, and join through it
///  own keys written, welcomed    the node sets "in" too
///  no node is in, for example    the node deletes its keys and restarts the join; when all waiting
///  after a restart               nodes have done so, there are no keys
///  own lease may have ended      the node is suspended, and writes both keys again with a new lease
///  another node is silent        the node evicts it when <see cref="SilentNodes"/> says so
///  another node's keys are gone  the node removes it from the Akka cluster
///  own key is gone or evicted    the node stops, and rejoins as a new node
/// </code>
/// </remarks>
/// <param name="self">This node, as it registers itself.</param>
internal sealed class MembershipPolicy(ClusterNode self)
{
    /// <summary>Time after which a node removes stopped nodes itself if the responsible node has not.</summary>
    private static readonly TimeSpan _substituteAfter = TimeSpan.FromSeconds(1);

    private readonly HashSet<(string Address, int Uid)> _wereIn = [];          // any other node may have restarted its join
    private readonly BrokenConnections _broken = new();
    private MonotonicTime? _goneSince;
    private ClusterView _newest = ClusterView.None;
    private long _writtenAt;
    private bool _isRestored;

    /// <summary>Whether this node is registered.</summary>
    public bool HasEntered { get; private set; }

    /// <summary>The other nodes whose leases have ended.</summary>
    public SilentNodes Silent { get; } = new(self);

    /// <summary>The highest revision that this node has seen.</summary>
    public long Revision => Math.Max(_newest.Revision, _writtenAt);

    /// <summary>Records that this node's keys were written at a revision.</summary>
    public void Entered(long revision)
    {
        HasEntered = true;
        _writtenAt = revision;
    }

    /// <summary>Records that the store has lost writes which this node has seen.</summary>
    public void Restored() => _isRestored = true;

    /// <summary>Decides on the next step.</summary>
    /// <param name="view">The nodes in the store.</param>
    /// <param name="members">The nodes in Akka's gossip; empty until this node has joined.</param>
    /// <param name="isCertain">Whether <paramref name="view"/> is a linearizable read that was made after <paramref name="members"/>.</param>
    public PolicyStep Decide(ClusterView view, IReadOnlyList<AkkaMember> members, OwnLease lease, MonotonicTime now, bool isCertain = false)
    {
        // A linearizable read may be ahead of the local view.
        if (view.Revision >= _newest.Revision)
        {
            _isRestored = _isRestored || view.Revives(_newest);
            _newest = view;
        }

        view = _newest.Of(self.System);
        _wereIn.UnionWith(view.Nodes.Where(static node => node.IsIn).Select(static node => (node.Address, node.Uid)));
        var entry = view[self.Address];
        var isThisAttempt = entry is not null && entry.Uid == self.Uid && entry.Attempt == self.Attempt;
        var own = isThisAttempt ? entry : null;
        var evictable = _newest.Nodes.Where(node => node != own && (node.System == self.System || node.Address == self.Address));
        Silent.Observe(evictable, now, isCertain);
        if (!HasEntered && own is not null)
        {
            Entered(own.Modified);                             // the answer was lost
        }

        var isMember = members.Any(member => member.Address == self.Address);
        if (_isRestored)
        {
            // Nodes that this one has removed may be registered again, and its actors may remember events that are gone.
            return Out("the store was restored from a backup");
        }

        if (!HasEntered)
        {
            return Silent.Decide(now) ?? Enter(view, isCertain);
        }

        if (view.Revision < _writtenAt)
        {
            return new PolicyStep.Confirm();
        }

        if (own is null)
        {
            // A single node outlives its registration, because no other node has taken over its actors.
            var isAlone = isMember && members.Count == 1 && view.IsEmpty;
            if (lease is { IsForgotten: true, IsLeaving: false } && isAlone)
            {
                return Certainly(isCertain, First(view));
            }

            return Out(lease.IsForgotten ? "its registration has expired" : "it was evicted");
        }

        if (own.IsEvicted)
        {
            return Out("other nodes cannot reach it");
        }

        if (!lease.IsOpen && lease.IsLeaving)
        {
            return Out("it was suspended while it left the cluster");
        }

        if (KeepLease(view, own, lease, isCertain) is { } step)
        {
            return step;
        }

        if (isMember)
        {
            return DecideAsMember(view, own, members, now, isCertain);
        }

        return Silent.Decide(now) ?? Join(view, own);

        PolicyStep Out(string reason) => isMember ? new PolicyStep.Leave(reason) : new PolicyStep.RestartJoin(reason);
    }

    /// <summary>Registers only after a linearizable read, which also reveals a restore of the store.</summary>
    private static PolicyStep Certainly(bool isCertain, PolicyStep.Register step) => isCertain ? step : new PolicyStep.Confirm();

    /// <summary>Keeps the fence and the keys in line with the lease; null if they are.</summary>
    private static PolicyStep? KeepLease(ClusterView view, ClusterNode own, OwnLease lease, bool isCertain)
    {
        var isCurrent = lease.Held != 0 && own.Heartbeat?.Lease == lease.Held;
        return (isCurrent, lease.IsOpen) switch
        {
            (true, false) => new PolicyStep.Resume(),
            (false, true) => new PolicyStep.Suspend(),
            (true, true) when (own.Lease == lease.Held) == view.HasOldNodes => null,
            _ => Certainly(isCertain, new PolicyStep.Register(own with { Misses = [] }) { IsShortLived = view.HasOldNodes }),
        };
    }

    private PolicyStep Enter(ClusterView view, bool isCertain)
    {
        // Release 0.1.0 takes every key for a node of its own cluster, and would evict nodes over it.
        if (_newest.Nodes.FirstOrDefault(node => node.System != self.System && node.Timeouts is null) is { } named)
        {
            return new PolicyStep.Wait(
                $"its actor systems are named {named.System}, and this one {self.System}: give all of them one name (kv.akka.system; in an application "
                    + $"the name given to AddAkka), or update {named.Address} from release 0.1.0, which cannot share a store with another Akka cluster",
                IsOwnMistake: true);
        }

        if (view.Nodes.FirstOrDefault(node => !node.IsSilent && LineOf(node.Akka) != LineOf(self.Akka)) is { } other)
        {
            return new PolicyStep.Wait(
                $"the node {other.Address} has Akka.NET {other.Akka}, and this one {self.Akka}: the major and minor versions must match");
        }

        if (_newest.Nodes.Concat(_newest.Heartbeats).Any(node => node.Address == self.Address))
        {
            return new PolicyStep.Wait();                       // the node's last run, or its last attempt, until that lease ends
        }

        if (view.IsEmpty)
        {
            return Certainly(isCertain, First(view));
        }

        var through = view.Nodes.FirstOrDefault(static node => node is { IsIn: true, IsEvicted: false, IsSilent: false });
        if (through is null)
        {
            return new PolicyStep.Wait();
        }

        var register = new PolicyStep.Register(Unregistered()) { Through = through, IsShortLived = view.HasOldNodes, Note = VersionNote(view) };
        return Certainly(isCertain, register);
    }

    /// <summary>Names a running node that has another patch version of Akka.NET; null if there is none.</summary>
    private string? VersionNote(ClusterView view)
    {
        var other = view.Nodes.FirstOrDefault(node => !node.IsSilent && node.Akka != self.Akka);
        return other is null
            ? null
            : $"the node {other.Address} has Akka.NET {other.Akka}, and this one {self.Akka}: they are compatible, but update the older node soon";
    }

    private PolicyStep.Register First(ClusterView view) => new(Unregistered() with { IsIn = true })
    {
        FirstAt = view.Revision,
        Note = !HasEntered && _newest.Nodes.Count > 0
            ? $"this node starts a cluster named {self.System}, separate from "
                + string.Join(" and ", _newest.Nodes.Select(static node => node.System).Distinct())
            : null,
    };

    /// <summary>This node before it has a key. It overwrites an unreadable value there.</summary>
    private ClusterNode Unregistered() => self with { Modified = _newest.Unreadable.FirstOrDefault(key => key.Name == self.Key).Modified };

    private static PolicyStep Join(ClusterView view, ClusterNode own)
    {
        if (own.IsIn)
        {
            return new PolicyStep.Join([]);
        }

        List<string> through = [.. view.Nodes.Where(static node => node is { IsIn: true, IsSilent: false }).Select(static node => node.Address)];
        if (through.Count > 0)
        {
            return new PolicyStep.Join(through);
        }

        var maySilentNodeResume = view.Nodes.Any(static node => node.IsIn);
        return maySilentNodeResume ? new PolicyStep.Wait() : new PolicyStep.RestartJoin("the nodes that it was joining are gone");
    }

    private PolicyStep DecideAsMember(ClusterView view, ClusterNode own, IReadOnlyList<AkkaMember> members, MonotonicTime now, bool isCertain)
    {
        if (!own.IsIn)
        {
            return new PolicyStep.Update(own with { IsIn = true });
        }

        var unknown = members.Where(member => !view.Has(member.Address, member.Uid)).ToList();
        var gone = unknown.Where(member => isCertain || _wereIn.Contains((member.Address, member.Uid))).ToList();
        if (gone.Count > 0)
        {
            _goneSince ??= now;
        }
        else
        {
            _goneSince = null;
        }

        // A node that the gossip here lacks may have joined through a node that is gone. Both could become the oldest, so one of them must go first.
        var isSplit = view.Nodes.Any(node => node.IsIn && !members.Any(member => member.Uid == node.Uid && member.Address == node.Address));
        if (!isSplit && _goneSince is { } since && (IsResponsible(view) || now.Since(since) >= _substituteAfter))
        {
            return new PolicyStep.Down(gone);
        }

        if (Silent.Decide(now) is { } step)
        {
            return step;
        }

        var mayOthersBeGone = unknown.Count > gone.Count;
        if (mayOthersBeGone && !isSplit)
        {
            return new PolicyStep.Confirm();
        }

        return _broken.Decide(view, own, members, now);
    }

    /// <summary>Whether this node is responsible for removing nodes. A single node does it, so that the gossip converges sooner.</summary>
    private bool IsResponsible(ClusterView view) => view.Nodes.FirstOrDefault(static node => node is { IsIn: true, IsSilent: false })?.Address == self.Address;

    /// <summary>The first two numbers of a version.</summary>
    private static string LineOf(string version) => string.Join('.', version.Split('.').Take(2));
}
