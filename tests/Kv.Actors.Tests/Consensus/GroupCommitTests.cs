using Kv.Actors.Model;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

/// <summary>Runs the policy on a model of one disk with writes of 8 ms, and compares the mean latency with that of writing at once.</summary>
public sealed class GroupCommitTests
{
    private const double Sync = 8;

    [Fact]
    public void Clients_that_wait_for_their_answers_share_one_sync_instead_of_waiting_for_two()
    {
        Assert.InRange(MeanLatency(clients: 16, pause: static random => 1 + random.NextDouble(), delays: false), 1.7 * Sync, 2 * Sync);
        Assert.InRange(MeanLatency(clients: 16, pause: static random => 1 + random.NextDouble(), delays: true), Sync, 1.1 * Sync);
    }

    [Fact]
    public void A_single_client_never_waits() => Assert.Equal(Sync, MeanLatency(clients: 1, pause: static random => 5 * random.NextDouble(), delays: true), 3);

    /// <summary>Long random pauses give arrivals that do not depend on the answers.</summary>
    [Theory]
    [InlineData(2, 10)]
    [InlineData(4, 20)]
    [InlineData(16, 30)]
    [InlineData(100, 2000)]
    [InlineData(1000, 2000)]
    [InlineData(1000, 200)]
    public void Clients_that_come_back_late_or_at_random_lose_little(int clients, double meanPause)
    {
        double Pause(Prng random) => -meanPause * Math.Log(1 - random.NextDouble());
        Assert.InRange(MeanLatency(clients, Pause, delays: true) / MeanLatency(clients, Pause, delays: false), 0, 1.05);
    }

    [Fact]
    public void The_wait_after_a_stalled_sync_is_short()
    {
        var group = new GroupCommit();
        for (var index = 1UL; index <= 5; index++)
        {
            group.Written(At(10.0 * index), TimeSpan.FromMilliseconds(Sync), awaited: 1, index);
            group.Wait(At((10.0 * index) + 1), index + 1);
        }

        group.Written(At(5000), TimeSpan.FromSeconds(5), awaited: 1, lastIndex: 9);
        Assert.Equal(TimeSpan.FromMilliseconds(20), group.Wait(At(5000), 9));
    }

    [Fact]
    public void A_fast_disk_never_waits()
    {
        var group = new GroupCommit();
        group.Written(At(1), TimeSpan.FromMilliseconds(1), awaited: 8, lastIndex: 16);
        Assert.False(group.IsExpecting);
    }

    private static MonotonicTime At(double milliseconds) => new((long)(milliseconds * 1e6));

    /// <param name="pause">The time from an answer to the same client's next entry, in milliseconds.</param>
    private static double MeanLatency(int clients, Func<Prng, double> pause, bool delays)
    {
        var (random, group, arrivals) = (new Prng(1), new GroupCommit(), new PriorityQueue<double, double>());
        var (queued, now, last, total, answers) = (new List<double>(), 0.0, 0UL, 0.0, 0);
        for (var i = 0; i < clients; i++)
        {
            Return(0);
        }

        for (var write = 0; write < 5000; write++)
        {
            while (queued.Count == 0 || (delays && group.Wait(At(now), last) > TimeSpan.Zero))
            {
                var until = queued.Count == 0 ? double.MaxValue : now + group.Wait(At(now), last).TotalMilliseconds + 0.001;
                Arrive(arrivals.TryPeek(out var next, out _) ? Math.Min(next, until) : until);
            }

            var batch = queued.ToArray();
            queued.Clear();
            Arrive(now + Sync);
            group.Written(At(now), TimeSpan.FromMilliseconds(Sync), (ulong)batch.Length, last);
            foreach (var since in batch)
            {
                (total, answers) = (total + now - since, answers + 1);
                Return(now);
            }
        }

        return total / answers;

        void Return(double answered)
        {
            var at = answered + pause(random);
            arrivals.Enqueue(at, at);
        }

        void Arrive(double until)
        {
            while (arrivals.TryPeek(out var at, out _) && at <= until)
            {
                queued.Add(arrivals.Dequeue());
                group.Wait(At(at), ++last);
            }

            now = until;
        }
    }
}
