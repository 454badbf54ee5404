using System.Collections.Immutable;
using Kv.Actors.Membership;
using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Decides which processes count as members, by the keys that they have proved. An empty key stands for a process that has proved none.</summary>
/// <remarks>
/// <code>
///  a key counts if                                    which covers
///  a member has published it                          every member that has served
///  it answers at the URL of a member without a key    initial and added members, until they publish theirs
///  it also proves there that it has the backup        restored members, whose machines may be gone
///  it came with root's password                       processes that join by themselves, and members that have lost their key
///  a member whose key counts lists it                 members that were added while this one was behind
/// </code>
/// Release 0.5.0 has no key. It counts by its URL, and only while some member has not been updated.
/// </remarks>
/// <param name="Members">The members, as far as this one knows them.</param>
/// <param name="Admitted">The keys that came with root's current password.</param>
/// <param name="Reports">The last answer from each member's peer URL, by member id.</param>
internal sealed record PeerTrust(MemberSet Members, ImmutableList<string> Admitted, ImmutableDictionary<NodeId, KeyReport> Reports)
{
    /// <summary>Whether the cluster was restored from a backup that has a secret.</summary>
    public bool IsRestored { get; init; }

    /// <summary>The keys that this member confirms to others. Those of <see cref="Admitted"/> have no id.</summary>
    public IEnumerable<MemberKey> Keys => Members.All
        .Select(member => new MemberKey(member.Id, ReportOf(member) is { HasBackup: true } report ? report.Key : member.Key))
        .Where(static known => known.Key.Length > 0)
        .Concat(Admitted.Select(static key => new MemberKey(default, key)));

    /// <summary>Whether a member of release 0.5.0 has answered at its URL.</summary>
    public bool HasHeardOlderRelease => Members.All.Any(RunsOlderRelease);

    /// <summary>Whether a process that calls this member is accepted.</summary>
    /// <param name="from">The member that it claims to be. This matters only without a key: any member may speak for any other.</param>
    public bool AcceptsCaller(string key, NodeId from) => key.Length > 0 ? Counts(key) : Members.Find(from) is { } member && RunsOlderRelease(member);

    /// <summary>Whether the process that answers at a URL may get the messages for a member.</summary>
    public bool AcceptsListener(string key, NodeId to, string url)
    {
        if (Members.Find(to) is { } member && member.PeerUrls.Contains(url) && MayHave(member, key))
        {
            return true;
        }

        return key.Length > 0 && Counts(key);
    }

    private bool Counts(string key) =>
        Keys.Any(known => known.Key == key) || Members.All.Any(member => ReportOf(member) is { Key.Length: > 0 } report && Confirms(report, key));

    private bool Confirms(KeyReport report, string key) => report.Key == key || report.Others.Any(other => other.Key == key && MayBeMember(other.Member));

    /// <summary>A key without an id matters only until its member has published it. After that, a removal must end it.</summary>
    private bool MayBeMember(NodeId id) => id.Value == 0 ? Members.All.Any(static member => member.Key.Length == 0) : !Members.WasRemoved(id);

    private bool RunsOlderRelease(ClusterMember member) => ReportOf(member) is { Key.Length: 0 };

    /// <summary>Returns the answer from a member's URL, unless another process has given it.</summary>
    private KeyReport? ReportOf(ClusterMember member)
    {
        if (Reports.GetValueOrDefault(member.Id) is not { } report || !member.PeerUrls.Contains(report.Url))
        {
            return null;
        }

        return MayHave(member, report.Key) || (member.Key.Length == 0 && report.HasBackup) ? report : null;
    }

    /// <summary>Whether the process at a member's URL is that member if it has this key, and proves nothing else.</summary>
    private bool MayHave(ClusterMember member, string key)
    {
        if (member.Key.Length > 0)
        {
            return member.Key == key || (key.Length == 0 && Members.HasOlderRelease);      // it may have gone back to 0.5.0 during the update
        }

        var wasAdded = member.Name.Length == 0;
        return !IsRestored || wasAdded || member.HasServedWithoutKey;
    }
}

/// <summary>The answer of the process at a member's peer URL to the question for its keys.</summary>
/// <param name="Key">The key that it has proved; empty if it runs release 0.5.0.</param>
/// <param name="Others">Its <see cref="PeerTrust.Keys"/>.</param>
internal sealed record KeyReport(string Url, string Key, ImmutableArray<MemberKey> Others)
{
    /// <summary>Whether it has proved that it has the backup from which this member was restored.</summary>
    public bool HasBackup { get; init; }
}

/// <summary>A key and the member that has it.</summary>
internal readonly record struct MemberKey(NodeId Member, string Key);
