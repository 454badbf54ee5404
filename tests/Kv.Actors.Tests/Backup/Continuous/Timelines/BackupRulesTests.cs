using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the rules for ranges, for the member that uploads, for new bases and for retention.</summary>
public class BackupRulesTests
{
    private const long Hour = 3_600_000;
    private static readonly MemberSet _members = Members(1, 2, 3);

    [Fact]
    public void Ranges_have_exactly_the_indexes_that_follow_a_base_without_a_missing_entry()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var log = Enumerable.Range(0, random.Next(15)).Select(_ => (ulong)random.Next(1, 60)).Select(first => Log(first, first + (ulong)random.Next(12)))
                .OrderBy(static stored => stored.Last.Index).ToList();
            var bases = Enumerable.Range(0, random.Next(1, 5)).Select(_ => (ulong)random.Next(70)).Order().Select(static index => Base(index)).ToList();
            var model = new SortedSet<ulong>();
            for (var index = 0UL; index < 80; index++)
            {
                if (bases.Exists(stored => stored.Position.Index == index)
                    || (model.Contains(index - 1) && log.Exists(stored => stored.First <= index && index <= stored.Last.Index)))
                {
                    model.Add(index);
                }
            }

            var ranges = BackupRange.Of(bases, log);
            Assert.Equal(model, ranges.SelectMany(static range => Enumerable.Sequence(range.Start.Index, range.End.Index, 1UL)));
            Assert.Equal(bases, ranges.SelectMany(static range => range.Bases));
        }
    }

    [Theory]
    [InlineData(1, true, 0)]
    [InlineData(2, true, 2)]
    [InlineData(3, true, 3)]
    [InlineData(1, false, 5)]                                  // a gap is the last resort
    public void Members_take_over_one_after_another(ulong self, bool canContinue, int intervals) =>
        Assert.Equal(intervals, IntervalsUntilUpload(new UploadTurn(new NodeId(self), TimeSpan.FromSeconds(1)), Log(1, 5), canContinue));

    [Fact]
    public void A_replica_takes_over_last()
    {
        var voter = new ClusterMember(new NodeId(2), "a", [], [], IsLearner: false);
        var replica = new ClusterMember(new NodeId(1), "r", [], [], IsLearner: true) { IsReplica = true };
        var members = MemberSet.Empty.With(voter).With(replica);

        Assert.Empty(UploadTurn.Before(voter.Id, members));
        Assert.Equal([voter], UploadTurn.Before(replica.Id, members));
    }

    [Fact]
    public void A_member_waits_longer_after_it_has_only_duplicated_a_slow_upload()
    {
        var turn = new UploadTurn(new NodeId(2), TimeSpan.FromSeconds(1));
        Assert.Equal([2, 3, 6], Enumerable.Range(1, 3).Select(last => IntervalsUntilUpload(turn, Log(1, (ulong)last), canContinue: true)));
        turn.Idle();
        Assert.Equal(2, IntervalsUntilUpload(turn, Log(1, 9), canContinue: true));
    }

    [Theory]
    [InlineData(1, 5, 0, null)]
    [InlineData(1, 6, 0, BaseReason.Interval)]
    [InlineData(2, 11, 0, null)]                               // it uploads the log, but member 1 has most segments in the bucket
    [InlineData(2, 12, 0, BaseReason.Interval)]
    [InlineData(3, 99, 900, null)]
    [InlineData(1, 0, 399, null)]
    [InlineData(1, 0, 400, BaseReason.LogSize)]
    internal void A_base_is_due_by_age_or_when_it_is_half_as_large_as_the_log(ulong self, int hours, long logMiB, BaseReason? reason)
    {
        var tip = new TimelineTip(default, Base(10)).With(Log(11, 20, member: 2) with { Bytes = logMiB << 20 });
        var schedule = new BaseSchedule(new NodeId(self), TimeSpan.FromHours(6), tip) { MissingBytes = 200 << 20, BaseMembers = _members };
        Assert.Equal(reason, schedule.WhyDue(applied: 20, _members, hours * Hour));
        Assert.Null(schedule.WhyDue(applied: 10, _members, hours * Hour));
    }

    [Fact]
    public void A_base_is_due_after_a_gap_and_after_a_change_of_members()
    {
        var schedule = new BaseSchedule(new NodeId(2), TimeSpan.FromHours(6), new TimelineTip(default, Base(10)).With(Log(11, 20, member: 2)));
        Assert.Equal(BaseReason.Gap, (schedule with { Tip = schedule.Tip.With(Log(22, 22, member: 2)) }).WhyDue(22, _members, 0));
        Assert.Equal(BaseReason.Members, (schedule with { BaseMembers = _members }).WhyDue(20, Members(2, 3), 0));
    }

    [Theory]
    [InlineData(false, 22, null)]
    [InlineData(true, 22, BaseReason.Gap)]
    [InlineData(true, 21, null)]                               // its base would not end the gap
    internal void Another_member_uploads_the_base_after_a_gap_if_the_uploader_does_not(bool isAbandoned, ulong applied, BaseReason? reason)
    {
        var tip = new TimelineTip(default, Base(10)).With(Log(22, 22, member: 2));
        Assert.Equal(reason, new BaseSchedule(new NodeId(3), TimeSpan.FromHours(6), tip) { IsAbandoned = isAbandoned }.WhyDue(applied, _members, 0));
    }

    [Theory]
    [InlineData(0, "0 6 12 18 24", 24)]
    [InlineData(1, "0 6 12 18 24 30", 31)]                     // the base of hour 6 restores hour 7
    [InlineData(0, "0 25 26 27 28 29 30", 31)]
    [InlineData(1, "0 6 12 18 24 30", 99_999)]                 // the clock has jumped forward
    [InlineData(2, "0 99999 6 12 18 24 30", 31)]               // and back again
    [InlineData(0, "50 56 62 68 74 80", 0)]
    public void Retention_keeps_the_base_before_its_period_and_distrusts_the_clock(int expired, string hours, long now)
    {
        var bases = hours.Split(' ').Select(static (hour, index) => Base((ulong)index, Hour * long.Parse(hour, provider: null))).ToList();
        var settings = new ContinuousBackupSettings { Retention = TimeSpan.FromHours(24) };
        Assert.Equal(expired, TimelineRetention.CountExpired(bases, settings, now * Hour));
        Assert.Equal(0, TimelineRetention.CountExpired(bases, settings with { Retention = TimeSpan.Zero }, now * Hour));
    }

    [Fact]
    public void A_refusal_recommends_its_last_point_with_the_flag_of_the_command()
    {
        var (last, next) = (new BackupPosition(10, 1, 7, 0), new BackupPosition(20, 1, 12, Hour));
        var refusal = new RestoreRefusal("there is a gap", last, next).ToException();
        Assert.EndsWith($"{last}: use --restore-to=7. The next one is {next}.", refusal.Message, StringComparison.Ordinal);
        Assert.EndsWith($"{last}: use --to=7. The next one is {next}.", RestoreRefusal.MessageOf(refusal, "--to"), StringComparison.Ordinal);
        Assert.Equal("no route", RestoreRefusal.MessageOf(new IOException("no route"), "--to"));
    }

    [Theory]
    [InlineData(10, 7000, 7001)]
    [InlineData(10, 5000, 5001)]
    [InlineData(10, 4999, 5000)]
    [InlineData(9, 7000, 5000)]
    public void A_new_base_keeps_its_time_unless_it_would_be_listed_before_one_of_the_same_state(ulong existingIndex, long existingTime, long expected)
    {
        var listed = Base(10, time: 5000).ListedAfter(Base(existingIndex, existingTime));
        Assert.Equal(Base(10, expected), listed);
    }

    private static int IntervalsUntilUpload(UploadTurn turn, LogObject tail, bool canContinue) =>
        Enumerable.Range(0, 100).First(second => turn.IsMine(tail, _members, canContinue, new MonotonicTime(second * 1_000_000_000L)));

    private static MemberSet Members(params ulong[] ids) =>
        ids.Aggregate(MemberSet.Empty, static (set, id) => set.With(new ClusterMember(new NodeId(id), $"m{id}", [$"http://m{id}"], [], IsLearner: false)));

    private static LogObject Log(ulong first, ulong last, ulong member = 1) => new(first, new BackupPosition(last, 1, 1, 0), new NodeId(member), 0);

    private static BaseObject Base(ulong index, long time = 0) => new(new BackupPosition(index, 1, 1, time), new SegmentFolder(new NodeId(1), 0));
}
