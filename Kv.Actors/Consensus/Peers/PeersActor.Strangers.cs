using System.Collections.Immutable;
using Kv.Actors.Membership;
using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <content>
/// Strangers: processes without a credential that call a protected member. They cannot join, but some of them must learn that they may not start a cluster
/// or continue one. So a stranger gets the member list at a member's URL, or if it knows the id of this lineage or an ancestor, as only former members do.
/// </content>
internal sealed partial class PeersActor
{
    /// <summary>Release 0.5.0 knows no refusals, and logs this as its reason to wait. Without one it would advise a recovery.</summary>
    private const string UpdateFirst = "the cluster admits no process without a credential, and release 0.5.0 has none: update this member";

    private void ReceiveFromStranger(PeerMessage message)
    {
        switch (message)
        {
            case PeerMessage.MemberListRequest ask when MayAnswer(ask):
                AnswerQuestion(ask);
                break;
            case PeerMessage.MemberListRequest ask:
                RefuseQuestion(ask);
                break;
            case PeerMessage.MemberListResponse answer:
                Compare(answer);
                break;
            case PeerMessage.Ping ping when MayBeOfOtherHistory(ping):
                AskOtherLineage(ping.PeerUrls);
                break;
        }
    }

    /// <summary>A request for readmission changes nothing once a member that has yet to start is listed at the URL.</summary>
    private bool MayAnswer(PeerMessage.MemberListRequest ask) => ask.Rejoins
        ? AreListed(ask.PeerUrls) && PublishedMembers().Any(member => member.IsAt(ask.PeerUrls) && !InitialCluster.IsBootstrapped(member))
        : AreListed(ask.PeerUrls) || IsOfOwnHistory(ask.Lineage);

    /// <summary>The refusal has an empty envelope, which would otherwise name the lineage.</summary>
    private void RefuseQuestion(PeerMessage.MemberListRequest ask)
    {
        if (!KnowsMembers || ask.PeerUrls.IsDefaultOrEmpty)
        {
            return;
        }

        Refuse(ask, $"the process at {string.Join(',', ask.PeerUrls)} has no peer certificate, no member's key, and not root's password");
        var connection = _connect(new ClusterMember(default, "", ask.PeerUrls, [], IsLearner: false));
        connection.TrySend(new PeerMessage.MemberListResponse([], [], ask.Number) { NeedsCredential = true, Wait = UpdateFirst });
        connection.Close();
    }

    private bool MayBeOfOtherHistory(PeerMessage.Ping ping)
    {
        if (ping.Cluster != _setup.Member.Status.Cluster || !(AreListed(ping.PeerUrls) || IsOfOwnHistory(ping.Lineage)))
        {
            return false;
        }

        return !IsOwnLineage(ping) || ping.To != _setup.Member.Status.Self || _members.Find(ping.From) is null;
    }

    /// <summary>
    /// Whether an answer may stop this member. A stranger's must come from a member's URL. The exception is for an only voter whose volume is older than
    /// all other members, and which would go on accepting writes.
    /// </summary>
    private bool MayObey(PeerMessage.MemberListResponse answer, Question asked) =>
        !answer.IsFromStranger || AreListed(asked.Urls) || (IsOnlyVoter(_members) && IsOfOwnHistory(answer.Lineage));

    private bool IsOfOwnHistory(LineageTag tag) => tag.Id != 0 && (tag.Id == Lineage.Id || Lineage.Ancestors.Contains(tag.Id));

    /// <summary>Whether an administrator has named all of these URLs. An only voter may have bootstrapped without the others in its settings.</summary>
    private bool AreListed(ImmutableArray<string> urls)
    {
        var ofMembers = _members.All.SelectMany(static member => member.PeerUrls).Concat(_peers.Values.SelectMany(static peer => peer.Urls));
        var listed = IsOnlyVoter(_members) ? ofMembers.Concat(_setup.InitialUrls) : ofMembers;
        return !urls.IsDefaultOrEmpty && !urls.Except(listed).Any();
    }
}
