using System.Collections.Immutable;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Xunit;

namespace Kv.Actors.Tests.Peers;

/// <summary>Tests which keys count as those of members.</summary>
public sealed class PeerTrustTests
{
    private static readonly ClusterMember _served = Member(1, "one"), _older = Member(3, key: "");
    private static readonly ClusterMember _added = Member(2, key: "") with { Name = "", ClientUrls = [] };

    [Fact]
    public void A_published_key_counts_and_the_address_of_its_member_does_not()
    {
        var trust = Trust([_served], (_served, "other", []));

        Assert.True(trust.AcceptsCaller("one", default));
        Assert.True(trust.AcceptsListener("one", _served.Id, "http://moved"));
        Assert.False(trust.AcceptsCaller("other", _served.Id));
        Assert.False(trust.AcceptsListener("other", _served.Id, UrlOf(_served)));
        Assert.False(trust.AcceptsListener("", _served.Id, UrlOf(_served)));
    }

    [Fact]
    public void An_added_member_is_the_process_at_its_url_until_it_publishes_a_key()
    {
        var trust = Trust([_served, _added], (_added, "two", []));

        Assert.True(trust.AcceptsCaller("two", _added.Id));
        Assert.False(trust.AcceptsCaller("other", _added.Id));
        Assert.False(trust.AcceptsCaller("", _added.Id));
        Assert.True(trust.AcceptsListener("any", _added.Id, UrlOf(_added)));
        Assert.False(trust.AcceptsListener("any", _added.Id, "http://elsewhere"));
        Assert.False((trust with { Members = trust.Members.With(Member(2, "published")) }).AcceptsCaller("two", _added.Id));
        Assert.False((trust with { Members = trust.Members.With(_added with { PeerUrls = ["http://moved"] }) }).AcceptsCaller("two", _added.Id));
        Assert.False((trust with { Members = trust.Members.Without(_added.Id) }).AcceptsCaller("two", _added.Id));
    }

    [Fact]
    public void A_restored_member_also_has_to_prove_the_backup()
    {
        var restored = Member(4, key: "") with { ClientUrls = [] };
        var trust = Trust([restored, _added], (restored, "four", []), (_added, "two", [])) with { IsRestored = true };
        var proved = trust with { Reports = trust.Reports.SetItem(restored.Id, trust.Reports[restored.Id] with { HasBackup = true }) };

        Assert.False(trust.AcceptsCaller("four", restored.Id));
        Assert.False(trust.AcceptsListener("four", restored.Id, UrlOf(restored)));
        Assert.False(trust.AcceptsListener("", restored.Id, UrlOf(restored)));
        Assert.True(trust.AcceptsCaller("two", _added.Id));
        Assert.True(proved.AcceptsListener("four", restored.Id, UrlOf(restored)));
        Assert.Equal([new MemberKey(restored.Id, "four")], proved.Keys);
    }

    [Fact]
    public void A_key_that_a_member_confirms_counts_until_its_owner_is_removed()
    {
        var later = new MemberKey(new NodeId(9), "nine");
        var trust = Trust([_served], (_served, "one", [later]));

        Assert.True(trust.AcceptsCaller("nine", later.Member));
        Assert.False((trust with { Members = trust.Members.WithRemoved(later.Member, []) }).AcceptsCaller("nine", later.Member));
        Assert.False(Trust([_served], (_served, "other", [later])).AcceptsCaller("nine", later.Member));
    }

    [Fact]
    public void A_key_that_another_member_has_admitted_counts_only_while_a_member_has_published_none()
    {
        var admitted = new MemberKey(default, "new");

        Assert.True(Trust([_served, _added], (_served, "one", [admitted])).AcceptsCaller("new", _added.Id));
        Assert.False(Trust([_served], (_served, "one", [admitted])).AcceptsCaller("new", _added.Id));
    }

    [Fact]
    public void An_older_release_counts_only_where_it_answers()
    {
        Assert.True(Trust([_served, _older], (_older, "", [])).AcceptsCaller("", _older.Id));
        Assert.False(Trust([_served, _older], (_older, "", [])).AcceptsCaller("", _served.Id));
        Assert.False(Trust([_served, _older]).AcceptsCaller("", _older.Id));
    }

    [Fact]
    public void A_member_can_go_back_to_an_older_release_until_the_last_one_is_updated()
    {
        Assert.True(Trust([_served, _older], (_served, "", [])).AcceptsCaller("", _served.Id));
        Assert.False(Trust([_served, _older with { Key = "three" }], (_served, "", [])).AcceptsCaller("", _served.Id));
        Assert.False(Trust([_served, _added], (_served, "", [])).AcceptsCaller("", _served.Id));
    }

    private static string UrlOf(ClusterMember member) => member.PeerUrls[0];

    private static ClusterMember Member(ulong id, string key) => new(new NodeId(id), $"m{id}", [$"http://m{id}"], ["http://client"], false) { Key = key };

    private static PeerTrust Trust(ClusterMember[] members, params (ClusterMember At, string Key, MemberKey[] Others)[] answers) => new(
        members.Aggregate(MemberSet.Empty, static (set, member) => set.With(member)), [],
        answers.ToImmutableDictionary(static answer => answer.At.Id, static answer => new KeyReport(UrlOf(answer.At), answer.Key, [.. answer.Others])));
}
