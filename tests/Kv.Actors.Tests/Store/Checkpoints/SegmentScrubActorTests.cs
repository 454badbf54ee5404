using Akka.Actor;
using Akka.TestKit;
using Kv.Actors.Metrics;
using Kv.Actors.Snapshots;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

public sealed class SegmentScrubActorTests()
    : PatientTestKit("""akka { loglevel = OFF, scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" }""")
{
    private readonly NodeMetrics _metrics = new(new MetricsRegistry());
    private SegmentMember _member = null!;
    private IActorRef _scrub = null!;

    [Fact]
    public async Task Segments_are_read_at_the_rate_and_again_after_the_interval()
    {
        await StartAsync(memoryBytes: 0);
        var sizes = _member.Segments.Newest.Select(static segment => segment.Bytes).ToList();
        await AdvanceAsync(TimeSpan.FromSeconds(59));
        Assert.Equal(0, _metrics.ScrubbedBytes.Value);
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        for (var read = 1; read <= sizes.Count; read++)
        {
            await UntilScrubbedAsync(sizes[..read].Sum());
            await AdvanceAsync(TimeSpan.FromSeconds(sizes[read - 1] - 1));
            Assert.Equal(sizes[..read].Sum(), _metrics.ScrubbedBytes.Value);
            await AdvanceAsync(TimeSpan.FromSeconds(1));
        }

        await AdvanceAsync(_member.Limits.ScrubInterval - TimeSpan.FromSeconds(1));
        Assert.Equal(sizes.Sum(), _metrics.ScrubbedBytes.Value);
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        await UntilScrubbedAsync(sizes.Sum() + sizes[0]);
        Assert.Equal(0, _metrics.DamagedSegments.Value);
    }

    [Theory]
    [InlineData(1 << 30, false)]
    [InlineData(0, true)]
    public async Task A_damaged_segment_is_written_again_if_its_values_are_in_memory_or_intact(long memoryBytes, bool isInIndex)
    {
        await FindDamageAsync(memoryBytes, isInIndex);
        _member.Idle();
        _member.AssertNoGarbage();
        _member.Start();
        _member.AssertWhole();
    }

    [Fact]
    public async Task A_lost_value_is_reported_and_the_next_start_is_refused()
    {
        var path = await FindDamageAsync(memoryBytes: 0, isInIndex: false);
        Assert.Equal(path, Assert.Throws<DamagedFileException>(_member.Idle).File);
        Assert.Single(_member.ReadFailures);
        _member.Disk.Crash(keepNothing: true);
        Assert.Equal(path, Assert.Throws<DamagedFileException>(_member.Start).File);
    }

    private async Task<string> FindDamageAsync(long memoryBytes, bool isInIndex)
    {
        await StartAsync(memoryBytes);
        var path = _member.Damage(0, isInIndex);
        Assert.Null(_member.Checkpoints.WantedAfter(_member.Root));
        await AdvanceAsync(TimeSpan.FromMinutes(1));
        await UntilScrubbedAsync(_member.Segments.Newest[0].Bytes);
        Assert.Equal(1, _metrics.DamagedSegments.Value);
        Assert.Equal(TimeSpan.Zero, _member.Checkpoints.WantedAfter(_member.Root));
        return path;
    }

    private Task<ActorIdentity> StartAsync(long memoryBytes)
    {
        _member = new SegmentMember(memoryBytes: memoryBytes);
        _member.Limits = _member.Limits with { ScrubBytesPerSecond = 1 };
        _member.Start();
        _member.Put(27);
        _member.Save();
        _member.Save();
        var (segments, metrics) = (_member.Segments, _metrics);
        _scrub = Sys.ActorOf(Props.Create(() => new SegmentScrubActor(segments, SegmentMember.Inline, metrics)));
        return SettledAsync();
    }

    private async Task UntilScrubbedAsync(long bytes)
    {
        await UntilAsync(() => _metrics.ScrubbedBytes.Value == bytes);
        await SettledAsync();
    }

    /// <summary>Moves the time, and waits for the timer's message and for the result of the read that it begins.</summary>
    private async Task AdvanceAsync(TimeSpan time)
    {
        ((TestScheduler)Sys.Scheduler).Advance(time);
        await SettledAsync();
        await SettledAsync();
    }

    private Task<ActorIdentity> SettledAsync() => _scrub.Ask<ActorIdentity>(new Identify(0), Patience);
}
