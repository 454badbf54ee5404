using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>The result of a committed membership change: the new members, or the error.</summary>
/// <param name="Members">The members after the change; unchanged if it is refused.</param>
/// <param name="Error">None, or why the change is refused. A refused change alters no configuration, including Raft's.</param>
internal readonly record struct MembershipResult(MemberSet Members, KvError Error)
{
    /// <summary>Whether the change takes effect.</summary>
    public bool Accepted => Error == KvError.None;
}

/// <summary>Applies a committed membership change to the members, with the same result on every member.</summary>
/// <remarks>
/// <para>Source: docs/reference/semantics/membership.md §3. The Raft actor and the state machine each keep a member set and apply the same entries to it. They
/// agree because the result depends only on ids, peer URLs and learner status, which only these entries change. Names and client URLs, which a member publishes
/// with another kind of entry, are ignored.</para>
/// <code>
///  members (1 2 3)   removed ()     add 4 at a URL of 2     Peer URLs already exists
///  members (1 2 3)   removed ()     add learner 4           members (1 2 3 4*)
///  members (1 2 3 4*) removed ()    add learner 5           too many learner members in cluster
///  members (1 2 3 4*) removed ()    promote 4               members (1 2 3 4)
///  members (1 2 3 4) removed ()     remove 2                members (1 3 4)  removed (2)
///  members (1 3 4)   removed (2)    add 2                   member not found
/// </code>
/// </remarks>
internal static class MembershipRules
{
    /// <summary>Applies one change.</summary>
    public static MembershipResult Apply(MemberSet members, MemberChange change)
    {
        ArgumentNullException.ThrowIfNull(members);
        ArgumentNullException.ThrowIfNull(change);
        if (members.WasRemoved(change.Id))
        {
            return new MembershipResult(members, KvError.MemberNotFound);
        }

        return change switch
        {
            MemberChange.Add add => Add(members, add),
            MemberChange.Promote => Promote(members, change.Id),
            MemberChange.Remove remove => Remove(members, remove),
            MemberChange.Update update => Update(members, update),
            _ => new MembershipResult(members, KvError.MemberBadURLs),
        };
    }

    private static MembershipResult Add(MemberSet members, MemberChange.Add add)
    {
        if (add.Id.Value == 0)
        {
            return new MembershipResult(members, KvError.MemberNotFound);   // Raft uses id 0 to mean no node
        }

        if (members.Find(add.Id) is not null)
        {
            return new MembershipResult(members, KvError.MemberExist);
        }

        if (IsTaken(members, add.Member.PeerUrls, by: null))
        {
            return new MembershipResult(members, KvError.PeerURLExist);
        }

        if (add.Member.IsLearner && members.All.Count(static member => member.IsLearner) + 1 > add.MaxLearners)
        {
            return new MembershipResult(members, KvError.TooManyLearners);
        }

        return new MembershipResult(members.With(add.Member), KvError.None);
    }

    private static MembershipResult Promote(MemberSet members, NodeId id) => members.Find(id) switch
    {
        null => new MembershipResult(members, KvError.MemberNotFound),
        { IsLearner: false } => new MembershipResult(members, KvError.MemberNotLearner),
        var learner => new MembershipResult(members.With(learner with { IsLearner = false, IsReplica = false }), KvError.None),
    };

    private static MembershipResult Remove(MemberSet members, MemberChange.Remove remove)
    {
        if (members.Find(remove.Id) is not { } leaving)
        {
            return new MembershipResult(members, KvError.MemberNotFound);
        }
        // Without a voter, the cluster could never change again. The strict check refuses this earlier. With that check off, all members of an etcd cluster
        // crash here.
        return !leaving.IsLearner && members.All.Count(static member => !member.IsLearner) == 1
            ? new MembershipResult(members, KvError.MemberNotEnoughStarted)
            : new MembershipResult(members.Without(remove.Id, remove.StaysOut), KvError.None);
    }

    private static MembershipResult Update(MemberSet members, MemberChange.Update update)
    {
        if (members.Find(update.Id) is not { } moved)
        {
            return new MembershipResult(members, KvError.MemberNotFound);
        }

        return IsTaken(members, update.PeerUrls, by: update.Id)
            ? new MembershipResult(members, KvError.PeerURLExist)
            : new MembershipResult(members.With(moved with { PeerUrls = update.PeerUrls }), KvError.None);
    }

    private static bool IsTaken(MemberSet members, IEnumerable<string> urls, NodeId? by) =>
        members.All.Any(member => member.Id != by && member.PeerUrls.Any(urls.Contains));
}
