using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Decides from the replicated store which nodes are in the Akka cluster; gossip only carries out the decision. Uses no clock or network.</summary>
/// <remarks>
/// Each node has a key with a lease, and stops its actors when it cannot renew the lease in time. So a node without a key has stopped or has not joined
/// yet, and can be removed safely. A new cluster may start when there are no keys.
/// <code>
///  no keys                       the first node writes its key, on condition that there is none, and starts a cluster
///  a key says "in"               other nodes write their keys, on condition that it is unchanged, and join through it
///  own key written, welcomed     the node sets "in" too
///  no node is in, for example    the node deletes its key and restarts the join; when all waiting
///  after a restart               nodes have done so, there are no keys
///  another node's key is gone    the node removes it from the Akka cluster
///  own key is gone or evicted    the node stops, and rejoins as a new node
/// </code>
/// Nodes that reach the store but not each other record that in their keys. The node with the most broken connections is evicted.
/// </remarks>
/// <param name="self">This node, as it registers itself.</param>
internal sealed class MembershipPolicy(ClusterNode self)
{
    /// <summary>Time after which a node removes stopped nodes itself if the responsible node has not.</summary>
    private static readonly TimeSpan _substituteAfter = TimeSpan.FromSeconds(1);

    /// <summary>Time for which a node must be unreachable before that is recorded in the store.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    private readonly HashSet<(string Address, int Uid)> _wereIn = [];          // any other node may have restarted its join
    private readonly Dictionary<string, MonotonicTime> _missedSince = [];
    private MonotonicTime? _goneSince;
    private ClusterView _newest = ClusterView.None;
    private long _enteredAt;

    /// <summary>Whether this node is registered.</summary>
    public bool HasEntered { get; private set; }

    /// <summary>Records that this node's key is in all views from a revision on.</summary>
    public void Entered(long revision) => (HasEntered, _enteredAt) = (true, revision);

    /// <summary>Decides on the next step.</summary>
    /// <param name="view">The nodes in the store.</param>
    /// <param name="members">The nodes in Akka's gossip; empty until this node has joined.</param>
    /// <param name="isCertain">Whether <paramref name="view"/> is a linearizable read that was made after <paramref name="members"/>.</param>
    public PolicyStep Decide(ClusterView view, IReadOnlyList<AkkaMember> members, MonotonicTime now, bool isCertain = false)
    {
        // A linearizable read may be ahead of the local view.
        view = _newest = view.Revision >= _newest.Revision ? view : _newest;
        _wereIn.UnionWith(view.Nodes.Where(static node => node.IsIn).Select(static node => (node.Address, node.Uid)));
        var own = view[self.Address];
        var isOwnEntry = (own?.Uid, own?.Attempt) == (self.Uid, self.Attempt);
        if (!HasEntered && own is not null && isOwnEntry)
        {
            Entered(own.Modified);                             // the answer was lost
        }

        if (!HasEntered)
        {
            return Enter(view, own);
        }

        if (view.Revision < _enteredAt)
        {
            return new PolicyStep.Wait();
        }

        var isMember = members.Any(member => member.Address == self.Address);
        return own is null || !isOwnEntry ? Out("its lease has expired or was revoked")
            : own.IsEvicted ? Out("other nodes cannot reach it")
            : isMember ? DecideAsMember(view, own, members, now, isCertain)
            : Join(view, own);

        PolicyStep Out(string reason) => isMember ? new PolicyStep.Leave(reason) : new PolicyStep.RestartJoin(reason);
    }

    private PolicyStep Enter(ClusterView view, ClusterNode? earlier)
    {
        if (view.Unreadable is { } key)
        {
            return new PolicyStep.Wait($"the key {key} is not a valid node entry: delete it");
        }

        if (view.Nodes.FirstOrDefault(node => node.System != self.System) is { } named)
        {
            return new PolicyStep.Wait(
                $"its actor systems are named {named.System}, and this one {self.System}: give all of them one name (kv.akka.system; "
                    + "in an application the name given to AddAkka)", IsOwnMistake: true);
        }

        if (view.Nodes.FirstOrDefault(node => LineOf(node.Akka) != LineOf(self.Akka)) is { } other)
        {
            return new PolicyStep.Wait(
                $"the node {other.Address} has Akka.NET {other.Akka}, and this one {self.Akka}: the major and minor versions must match");
        }

        if (earlier is not null)
        {
            return new PolicyStep.Wait();                       // the node's last run, or its last attempt, until that lease ends
        }

        var through = view.Nodes.FirstOrDefault(static node => node is { IsIn: true, IsEvicted: false });
        return view.Nodes.Count == 0 ? new PolicyStep.Enter(self with { IsIn = true }, null, null)
            : through is null ? new PolicyStep.Wait()
            : new PolicyStep.Enter(self, through, view.Nodes.FirstOrDefault(node => node.Akka != self.Akka) is { } older
                ? $"the node {older.Address} has Akka.NET {older.Akka}, and this one {self.Akka}: they are compatible, but update the older node soon"
                : null);
    }

    private static PolicyStep Join(ClusterView view, ClusterNode own)
    {
        if (own.IsIn)
        {
            return new PolicyStep.Join([]);
        }

        List<string> through = [.. view.Nodes.Where(static node => node.IsIn).Select(static node => node.Address)];
        return through.Count > 0 ? new PolicyStep.Join(through) : new PolicyStep.RestartJoin("the nodes that it was joining are gone");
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
            return IsResponsible(view) || now.Since(_goneSince.Value) >= _substituteAfter ? new PolicyStep.Down(gone) : new PolicyStep.Wait();
        }

        _goneSince = null;
        return unknown.Count > 0 ? new PolicyStep.Confirm() : Reach(view, own, members, now);
    }

    /// <summary>Whether this node is responsible for removing nodes. A single node does it, so that the gossip converges sooner.</summary>
    private bool IsResponsible(ClusterView view) => view.Nodes.FirstOrDefault(static node => node.IsIn)?.Address == self.Address;

    private PolicyStep Reach(ClusterView view, ClusterNode own, IReadOnlyList<AkkaMember> members, MonotonicTime now)
    {
        // A node that is in, but unknown to the gossip here, is in another part of the cluster.
        var heard = members.Where(static member => member.IsReachable).Select(static member => (member.Address, member.Uid)).ToHashSet();
        var silent = view.Nodes.Where(node => node.IsIn && !heard.Contains((node.Address, node.Uid))).Select(static node => node.Address).ToHashSet();
        foreach (var address in _missedSince.Keys.Except(silent).ToList())
        {
            _missedSince.Remove(address);
        }

        foreach (var address in silent)
        {
            _missedSince.TryAdd(address, now);
        }

        List<string> missed = [.. _missedSince.Where(pair => now.Since(pair.Value) >= _patience).Select(static pair => pair.Key).Order(StringComparer.Ordinal)];
        if (!missed.SequenceEqual(own.Misses))
        {
            return new PolicyStep.Update(own with { Misses = missed });
        }

        return FindNodeToEvict(view) is { } evicted && !view.Nodes.Any(static node => node.IsEvicted)
            ? new PolicyStep.Evict(evicted with { IsEvicted = true }, view)
            : new PolicyStep.Wait();
    }

    /// <summary>Finds the node with the most broken connections, and among those the newest; null if all nodes reach each other.</summary>
    private static ClusterNode? FindNodeToEvict(ClusterView view)
    {
        var broken = view.Nodes.SelectMany(node => node.Misses.Select(view.Find).OfType<ClusterNode>().Select(missed => (node, missed))).ToList();
        return broken.SelectMany(static pair => (ClusterNode[])[pair.node, pair.missed])
            .GroupBy(static node => node)
            .OrderByDescending(static node => node.Count()).ThenByDescending(static node => node.Key.Created)
            .FirstOrDefault()?.Key;
    }

    /// <summary>The first two numbers of a version.</summary>
    private static string LineOf(string version) => string.Join('.', version.Split('.').Take(2));
}
