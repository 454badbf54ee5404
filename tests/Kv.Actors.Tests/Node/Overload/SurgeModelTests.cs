using Kv.Actors.Overload;
using Xunit;

namespace Kv.Actors.Tests.Overload;

/// <summary>Runs surges and bursts against a <see cref="ModelMember"/>.</summary>
public sealed class SurgeModelTests
{
    private const int Deadline = 2000;

    private readonly ModelMember _member = new();
    private readonly List<(WaitResult Result, long Delay)> _loud = [], _quiet = [];

    private int Answers => _loud.Count(static call => call.Result == WaitResult.Start);

    [Theory]
    [InlineData(2, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(2, 3, true)]
    public void A_surge_is_served_at_the_capacity_beside_a_quiet_client_and_then_ends(int factor, int tries, bool tellsTimeout)
    {
        _member.WritesPerSecond = 2000;
        Offer(seconds: 15, perMillisecond: 2 * factor, tries, tellsTimeout);

        Assert.InRange(Answers, 0.9 * 15 * 2000, 15 * 2000);
        Assert.InRange(_member.Wasted, 0, 2000);
        Assert.Contains(_loud, static call => call.Result == WaitResult.Shed);
        Assert.All(_quiet, static call => Assert.Equal(WaitResult.Start, call.Result));
        Assert.InRange(_quiet.Max(static call => call.Delay), 1, 250);
        Assert.Equal("l", _member.Queue.Report!.Client);

        Offer(seconds: 5, perMillisecond: 1, tries, tellsTimeout);
        _loud.Clear();
        Offer(seconds: 3, perMillisecond: 1, tries, tellsTimeout);
        Assert.All(_loud, static call => Assert.Equal(WaitResult.Start, call.Result));
        Assert.True(_member.Queue.LetsPass(CallTime.Unknown));
    }

    [Fact]
    public void A_quiet_client_passes_a_thousand_loud_ones_and_the_queue_stays_short()
    {
        _member.WritesPerSecond = 2000;
        var writes = 0;
        _member.Run(4000, Send);
        _loud.Clear();

        _member.Run(5000, Send);

        Assert.InRange(Answers, 0.9 * 5 * 2000, 5 * 2000);
        Assert.All(_quiet, static call => Assert.Equal(WaitResult.Start, call.Result));
        Assert.InRange(_quiet.TakeLast(10).Max(static call => call.Delay), 1, 300);
        Assert.InRange(_loud.Max(static call => call.Delay), 1, 500);

        void Send()
        {
            for (var i = 0; i < 8; i++)
            {
                var client = (char)('z' + (writes++ % 1000));  // a waiter's client is one character
                _member.Write($"{client}", Deadline, (result, delay) => _loud.Add((result, delay)));
            }

            if (_member.Milliseconds % 500 == 0)
            {
                _member.Write("q", Deadline, (result, delay) => _quiet.Add((result, delay)));
            }
        }
    }

    [Fact]
    public void Callers_that_wait_for_their_answers_do_not_keep_an_overload_going()
    {
        _member.WritesPerSecond = 500;
        StartCallers(400);
        Offer(seconds: 4, perMillisecond: 1, tries: 1, tellsTimeout: true);
        Assert.True(_member.Queue.IsOverloaded);
        _member.Run(13_000);
        _loud.Clear();

        _member.Run(3000);

        Assert.Equal(_loud.Count, Answers);
        Assert.False(_member.Queue.IsOverloaded);
    }

    /// <summary>A real member is slow at first, because it is still receiving the burst.</summary>
    [Fact]
    public void A_burst_that_looks_hopeless_at_first_is_completed()
    {
        for (var i = 0; i < 6000; i++)
        {
            _member.Write("l", Deadline, (result, delay) => _loud.Add((result, delay)));
        }

        _member.WritesPerSecond = 1000;
        _member.Run(1300);
        _member.WritesPerSecond = 8000;
        _member.Run(700);

        Assert.Equal(6000, Answers);
        Assert.Null(_member.Queue.Report);
    }

    [Fact]
    public void Requests_whose_bodies_wait_at_the_client_count_as_a_queue()
    {
        var time = new CallTime(MayGiveUp: true, TimeSpan.FromMilliseconds(Deadline));
        var isShed = false;

        _member.Run(1000, () =>
        {
            var received = time with { Age = TimeSpan.FromMilliseconds(0.6 * Deadline) };
            _member.Queue.Add(new TestWaiter("l", ModelMember.Bytes, received, CancellationToken.None) { Resumed = Answer });
            isShed = _member.Queue.MayShed(unreceived: 5000) && _member.Queue.ShedsNextOf("l", unreceived: 5000, time);
        });

        Assert.True(isShed);

        void Answer(TestWaiter waiter, WaitResult result) => _member.Queue.Answered(waiter);
    }

    [Fact]
    public void Requests_that_expire_in_the_sockets_begin_an_overload_in_which_a_loud_client_s_old_requests_are_refused()
    {
        var fresh = new CallTime(MayGiveUp: true, TimeSpan.FromMilliseconds(Deadline));
        var old = fresh with { Age = TimeSpan.FromMilliseconds(0.6 * Deadline) };

        _member.Run(1000, () => _member.Queue.Abandoned(fresh with { Age = TimeSpan.FromMilliseconds(Deadline) }, static () => "l"));

        Assert.Equal(("l", Shortage.Cpu), (_member.Queue.Report!.Client, _member.Queue.Report.Shortage));
        _member.Run(100, () => Assert.False(_member.Queue.ShedsNextOf("l", unreceived: 0, fresh)));
        Assert.True(_member.Queue.ShedsNextOf("l", unreceived: 0, old));
        Assert.False(_member.Queue.ShedsNextOf("l", unreceived: 0, fresh with { Age = TimeSpan.FromMilliseconds(0.15 * Deadline) }));
        Assert.False(_member.Queue.ShedsNextOf("q", unreceived: 0, old));
    }

    [Theory]
    [InlineData(100, 1)]
    [InlineData(5000, 1000)]
    public void Callers_that_give_up_now_and_then_are_no_overload(int everyMilliseconds, int callers)
    {
        _member.Run(60_000, () =>
        {
            for (var left = _member.Milliseconds % everyMilliseconds == 0 ? callers : 0; left > 0; left--)
            {
                _member.Queue.Abandoned(CallTime.Unknown with { Age = TimeSpan.FromSeconds(1) }, static () => "l");
            }
        });

        Assert.Null(_member.Queue.Report);
    }

    /// <summary>Regression: the burst took a sync for each 285 writes.</summary>
    [Fact]
    public void The_first_burst_on_a_slow_disk_needs_few_syncs()
    {
        _member.WritesPerSecond = 1e6;
        _member.SyncMilliseconds = 50;
        StartCallers(1);
        _member.Run(1000);

        for (var i = 0; i < 2500; i++)
        {
            _member.Write("b", Deadline, (result, delay) => _quiet.Add((result, delay)));
        }

        _member.Run(3 * 50);

        Assert.Equal(2500, _quiet.Count(static call => call.Result == WaitResult.Start));
    }

    [Fact]
    public void A_surge_is_served_when_a_slow_disk_is_the_bottleneck()
    {
        _member.SyncMilliseconds = 200;
        _member.WritesPerSecond = 1e6;
        const double Capacity = (8 << 20) / ModelMember.Bytes / 0.4;       // the memory for proposals, once in two syncs

        Offer(seconds: 15, perMillisecond: 30, tries: 1, tellsTimeout: true);

        Assert.True(Answers > 0.7 * 15 * Capacity, $"{Answers} answers");
        Assert.All(_quiet, static call => Assert.Equal(WaitResult.Start, call.Result));
        Assert.Equal(Shortage.Disk, _member.Queue.Report!.Shortage);
    }

    [Theory]
    [InlineData(600, 1)]
    [InlineData(3000, 1)]
    [InlineData(50_000, 200)]
    public void Callers_that_wait_for_their_answers_are_not_refused(int writesPerSecond, int syncMilliseconds)
    {
        _member.WritesPerSecond = writesPerSecond;
        _member.SyncMilliseconds = syncMilliseconds;

        StartCallers(1000);
        _member.Run(15_000);

        Assert.Equal(_loud.Count, Answers);
        Assert.Null(_member.Queue.Report);
    }

    [Fact]
    public void The_window_grows_until_a_slow_disk_syncs_all_callers_together()
    {
        _member.WritesPerSecond = 1e6;
        _member.SyncMilliseconds = 100;

        StartCallers(2000);
        _member.Run(3000);

        Assert.InRange(_loud.TakeLast(2000).Max(static call => call.Delay), 100, 250);
    }

    [Fact]
    public void Callers_that_a_long_stall_has_made_late_recover()
    {
        StartCallers(2000);
        Stall(5000);
        _member.Run(5000);
        _loud.Clear();

        _member.Run(3000);

        Assert.Equal(_loud.Count, Answers);
    }

    [Fact]
    public void A_stall_refuses_no_caller_that_can_wait_for_it_although_others_give_up()
    {
        _member.WritesPerSecond = 10_000;
        _member.SyncMilliseconds = 2000;
        _member.Run(2000, Send);
        _member.SyncMilliseconds = 1;
        _member.Run(3000, Send);

        Assert.Contains(_quiet, static call => call.Result != WaitResult.Start);
        Assert.Equal(_loud.Count, Answers);

        void Send()
        {
            _member.Write("l", 3000, (result, delay) => _loud.Add((result, delay)));
            _member.Write("q", 500, (result, delay) => _quiet.Add((result, delay)));
        }
    }

    [Fact]
    public void An_import_that_takes_longer_than_the_request_timeout_is_completed()
    {
        for (var i = 0; i < 40_000; i++)
        {
            _member.Write("l", 60_000, (result, delay) => _loud.Add((result, delay)));
        }

        _member.Run(15_000);

        Assert.Equal(40_000, Answers);
    }

    private void Stall(int milliseconds)
    {
        _member.SyncMilliseconds = milliseconds;
        _member.Run(milliseconds);
        _member.SyncMilliseconds = 1;
    }

    private void StartCallers(int callers)
    {
        for (var caller = 0; caller < callers; caller++)
        {
            Repeat($"{caller % 4}");
        }

        void Repeat(string client) => _member.Write(client, Deadline, (result, delay) =>
        {
            _loud.Add((result, delay));
            Repeat(client);
        });
    }

    private void Offer(int seconds, int perMillisecond, int tries, bool tellsTimeout)
    {
        _member.Run(seconds * 1000, () =>
        {
            for (var i = 0; i < perMillisecond; i++)
            {
                Try(tries);
            }

            if (_member.Milliseconds % 100 == 0)
            {
                _member.Write("q", Deadline, (result, delay) => _quiet.Add((result, delay)));
            }
        });

        void Try(int left) => _member.Write("l", Deadline, tellsTimeout: tellsTimeout, ended: (result, delay) =>
        {
            _loud.Add((result, delay));
            if (result != WaitResult.Start && left > 1)
            {
                Try(left - 1);
            }
        });
    }
}
