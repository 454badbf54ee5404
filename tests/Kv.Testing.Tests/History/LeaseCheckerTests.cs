using Kv.Testing.History;
using Xunit;
using static Kv.Testing.Tests.History.Story;

namespace Kv.Testing.Tests.History;

public sealed class LeaseCheckerTests
{
    private const long Lease = 0x77;

    [Fact]
    public void A_lease_that_expires_after_its_TTL_passes() => Assert.Empty(Check(KeptAliveAt(4), seenGoneAt: 9.5));

    [Fact]
    public void Keys_that_expire_early_are_found() =>
        Assert.Equal("lease early", Assert.Single(Check(KeptAliveAt(4), seenGoneAt: 8.9)).Rule);

    [Fact]
    public void A_keep_alive_that_may_not_have_arrived_promises_nothing() =>
        Assert.Empty(Check(KeptAliveAt(4, LeaseAnswer.Unknown), seenGoneAt: 8.9));

    [Fact]
    public void A_revoked_lease_may_end_immediately()
    {
        var story = Holding();
        story.Known(6, 6.5, new KvRequest.Revoke(Lease), new KvAnswer.Revoke());
        Assert.Empty(Check(KeptAliveAt(4), seenGoneAt: 7, story));
    }

    [Fact]
    public void A_dead_lease_that_is_kept_alive_is_found() =>
        Assert.Contains("lease revived", Check(KeptAliveAt(12), seenGoneAt: 9.5).Select(static v => v.Rule));

    [Fact]
    public void An_early_not_found_answer_to_the_holder_is_a_violation()
    {
        var lease = KeptAliveAt(4);
        lease.Add(new LeaseCall("holder", At(6), At(6.1), LeaseAnswer.Gone, TimeSpan.Zero));
        Assert.Contains("lease early", Check(lease, seenGoneAt: 20).Select(static v => v.Rule));
    }

    [Fact]
    public void An_abandoned_lease_must_expire()
    {
        var (story, lease) = (Holding(), KeptAliveAt(4));
        story.Known(30, 31, new KvRequest.Range("a"), new KvAnswer.Range([Key("a", "1", 2, 2, 1, Lease)], 1), 2);
        RunHistory Run(double grace) => new()
        {
            Operations = story.Operations,
            Leases = [lease],
            LeasesEndedBy = At(30),
            LeaseGrace = TimeSpan.FromSeconds(grace),
        };
        Assert.Equal("lease late", Assert.Single(Run(grace: 10).Check().Violations).Rule);
        Assert.True(Run(grace: 25).Check().Ok);
    }

    private static Story Holding()
    {
        var story = new Story();
        story.Put(1, 1.5, "a", "1", 2, Lease);
        return story;
    }

    private static LeaseLog KeptAliveAt(double call, LeaseAnswer answer = LeaseAnswer.Alive)
    {
        var lease = new LeaseLog(Lease, new LeaseCall("holder", At(0), At(0.5), LeaseAnswer.Alive, TimeSpan.FromSeconds(5)));
        lease.Add(new LeaseCall("holder", At(call), answer == LeaseAnswer.Unknown ? Moment.Never : At(call + 0.5), answer, TimeSpan.FromSeconds(5)));
        return lease;
    }

    private static IReadOnlyList<Violation> Check(LeaseLog lease, double seenGoneAt, Story? story = null)
    {
        story ??= Holding();
        story.Known(seenGoneAt - 0.1, seenGoneAt, new KvRequest.Range("a"), Nothing, 3);
        return new RunHistory { Operations = story.Operations, Leases = [lease] }.Check().Violations;
    }
}
