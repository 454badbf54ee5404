using Kv.Testing.History;
using Xunit;
using static Kv.Testing.Tests.History.Story;

namespace Kv.Testing.Tests.History;

public sealed class ClusterCheckerTests
{
    private static readonly MemberState Right = new("m1", 3, [Key("a", "1", 2, 2, 1), Key("b", "2", 3, 3, 1)], 3, -1, 0xabc);

    [Fact]
    public void Equal_members_pass() => Assert.Empty(Rules(Right, Right with { Member = "m2" }));

    [Fact]
    public void Unequal_hashes_are_found() => Assert.Equal(["member hash"], Rules(Right, Right with { Member = "m2", Hash = 0xabd }));

    [Fact]
    public void Hashes_of_different_revisions_prove_nothing() => Assert.Equal(["member hash"], Rules(Right, Right with { Member = "m2", HashRevision = 2 }));

    [Fact]
    public void A_member_without_an_acknowledged_write_is_found() =>
        Assert.Equal(["member state"], Rules(Right, Right with { Member = "m2", Keys = [Right.Keys[0]] }));

    [Fact]
    public void A_member_that_lags_for_ever_is_found() => Assert.Equal(["member state"], Rules(Right with { Revision = 2 }));

    /// <summary>Found by seed 700471 of the simulation with users: the members were correct, but the checker's first explanation was not.</summary>
    [Fact]
    public void An_unobserved_revision_is_explained_by_the_members_final_state()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        story.Unknown(2, new KvRequest.Put("b", "2"));
        story.Put(3, 4, "c", "3", 4);
        var lease = new LeaseLog(7, new LeaseCall("c", At(0), At(0.5), LeaseAnswer.Alive, TimeSpan.FromSeconds(1)));
        var (a, b, c) = (Key("a", "1", 2, 2, 1, 7), Key("b", "2", 3, 3, 1), Key("c", "3", 4, 4, 1));
        Assert.Empty(With(a, b, c));                           // revision 3 was the write without an answer
        Assert.Empty(With(c));                                 // it was the end of the lease
        Assert.Equal([ClusterChecker.StateRule], With(b, c));

        IEnumerable<string> With(params KeyRecord[] keys) => new RunHistory
        {
            Operations = story.Operations,
            Leases = [lease],
            LeaseGrace = TimeSpan.FromHours(1),
            Members = [new MemberState("m1", 4, keys, 4, -1, 0xabc)],
        }.Check().Violations.Select(static violation => violation.Rule);
    }

    /// <summary>Found by seed 48 of the simulation with users: the members' final state was treated as observed at the time of the last call.</summary>
    [Fact]
    public void The_members_final_state_does_not_determine_when_a_lease_expired()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        var lease = new LeaseLog(7, new LeaseCall("c", At(0), At(0.5), LeaseAnswer.Alive, TimeSpan.FromSeconds(60)));
        var run = new RunHistory { Operations = story.Operations, Leases = [lease], Members = [new MemberState("m1", 3, [], 3, -1, 0xabc)] };
        Assert.Empty(run.Check().Violations);
    }

    [Fact]
    public void An_unobserved_expiry_is_found_among_many_unanswered_writes()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2, lease: 7);
        for (var i = 0; i < 100; i++)
        {
            story.Unknown(2, new KvRequest.Put("b", $"{i}"));
        }

        // The lease expires at revision 3. For each unanswered put that the search tries there, it repeats all of these.
        for (var i = 0; i < 100; i++)
        {
            story.Put(70 + i, 70.5 + i, "c", "1", 4 + i);
        }

        var lease = new LeaseLog(7, new LeaseCall("c", At(0), At(0.5), LeaseAnswer.Alive, TimeSpan.FromSeconds(60)));
        var member = new MemberState("m1", 103, [Key("c", "1", 4, 103, 100)], 103, -1, 0xabc);
        var run = new RunHistory { Operations = story.Operations, Leases = [lease], Members = [member], MaxSteps = 2000 };
        Assert.Empty(run.Check().Violations);

        var withoutAcknowledgedWrites = run with { Members = [member with { Keys = [] }] };
        Assert.Equal(ClusterChecker.StateRule, Assert.Single(withoutAcknowledgedWrites.Check().Violations).Rule);
    }

    [Fact]
    public void The_final_state_decides_a_history_on_which_the_first_search_gives_up()
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);

        // Any three of these explain revisions 3 to 5, and none of them writes after revision 6.
        string[] applied = ["d0", "d1", "d2"];
        var lost = Enumerable.Range(0, 30).Select(static i => $"lost{i}");
        foreach (var key in lost.Concat(applied))
        {
            story.Unknown(2, new KvRequest.Txn([new KvCompare("c", CompareOf.Version, 0)], [new KvRequest.Put(key, "x")], []));
        }

        story.Put(4, 5, "c", "1", 6);

        // Only the right three let revision 7 leave the key that the read shows unchanged.
        KvCompare[] allApplied = [.. applied.Select(static key => new KvCompare(key, CompareOf.Version, 1))];
        story.Unknown(6, new KvRequest.Txn(allApplied, [new KvRequest.Put("e", "1")], [new KvRequest.Put("a", "2")]));
        story.Known(7, 8, new KvRequest.Range("a", Serializable: true), new KvAnswer.Range([Key("a", "1", 2, 2, 1)], 1), 7);
        story.Put(9, 10, "z", "1", 8);

        var run = new RunHistory { Operations = story.Operations, MaxSteps = 2000 };
        Assert.Equal(Verdict.Undecided, run.Check().Order.Verdict);

        var created = applied.Select(static (key, i) => Key(key, "x", 3 + i, 3 + i, 1));
        KeyRecord[] keys = [Key("a", "1", 2, 2, 1), Key("c", "1", 6, 6, 1), .. created, Key("e", "1", 7, 7, 1), Key("z", "1", 8, 8, 1)];
        var member = new MemberState("m1", 8, keys, 8, -1, 0xabc);
        var withFinalState = run with { Members = [member] };
        Assert.Empty(withFinalState.Check().Violations);

        var withoutAcknowledgedWrite = run with { Members = [member with { Keys = keys[..^1] }] };
        Assert.False(withoutAcknowledgedWrite.Check().Ok);
    }

    private static IEnumerable<string> Rules(params MemberState[] members)
    {
        var story = new Story();
        story.Put(0, 1, "a", "1", 2);
        story.Put(0, 1, "b", "2", 3);
        return new RunHistory { Operations = story.Operations, Members = members }.Check().Violations.Select(static v => v.Rule);
    }
}
