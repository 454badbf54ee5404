using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Threading;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Overload;

/// <summary>Tests a member with room for four proposals, or for one large one.</summary>
public sealed class AdmissionQueueTests
{
    private const int Small = 2000, Large = 5000, Limit = 80;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(7);

    private readonly ProposalTable _table = new(new NodeId(1), 0, limit: 100);
    private readonly FakeTimeProvider _clock = new();
    private readonly List<string> _ended = [];
    private readonly AdmissionQueue _queue;

    public AdmissionQueueTests() =>
        _queue = new AdmissionQueue(new WriteWindow(_table, maxProposals: 4, maxBytes: Large, _clock), Limit, _timeout, _clock, new InlineExecutor());

    [Fact]
    public void Large_writes_run_in_order_and_small_ones_pass_them()
    {
        Add(Large, "A B C");
        Add(Small, "d");
        Assert.Equal(["A", "d"], _ended);

        ApplyOldest();
        Assert.Equal(["A", "d", "B"], _ended);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void A_full_memory_leaves_room_for_fewer_large_writes(bool isMemoryFull, bool hasRoom)
    {
        var window = new WriteWindow(_table, maxProposals: 4, maxBytes: 4 * Large, _clock) { IsMemoryFull = () => isMemoryFull };
        Add(Large, "A");

        Assert.Equal((hasRoom, true), (window.HasRoom(isLarge: true), window.HasRoom(isLarge: false)));
    }

    [Fact]
    public void At_the_limit_of_proposals_all_writes_wait_and_small_ones_do_not_starve_a_large_one()
    {
        Add(Small, "a b c d e");
        Add(Large, "F");
        Add(Small, "g");
        Assert.Equal(3, _queue.Count);

        foreach (var next in (string[])["e", "F", "g"])
        {
            ApplyOldest();
            Assert.Equal((next, 4), (_ended[^1], _table.Count));
        }
    }

    [Fact]
    public void A_write_that_times_out_or_loses_its_client_is_never_proposed()
    {
        using var client = new CancellationTokenSource();
        Add(Large, "A B");
        Add(Large, "C", client);
        client.Cancel();
        Add(Large, "D", client);
        _clock.Advance(_timeout - TimeSpan.FromTicks(1));
        Assert.Equal(1, _queue.Count);

        _clock.Advance(TimeSpan.FromMilliseconds(20));
        ApplyOldest();
        Assert.Equal(["A", "C Cancelled", "D Cancelled", "B Stalled"], _ended);
        Assert.True(_queue.LetsPass(CallTime.Patient));
    }

    [Fact]
    public void A_write_whose_deadline_has_passed_on_its_way_is_not_proposed_although_there_is_room()
    {
        var late = new CallTime(MayGiveUp: true, Timeout: _timeout, Age: _timeout);

        Assert.False(_queue.LetsPass(late));
        Add(Small, "a", time: late);
        Add(Small, "b", time: late with { Age = _timeout - TimeSpan.FromTicks(1) });

        Assert.Equal(["a Expired", "b"], _ended);
    }

    [Fact]
    public void A_full_queue_refuses_the_loud_client_and_takes_a_few_writes_of_others()
    {
        Add(Small, string.Join(' ', Enumerable.Repeat("a", Limit)));
        _ended.Clear();

        Add(Small, "a b b b b b b b b b c c c");

        Assert.Equal(["a Full", "b Full", "c Full"], _ended);
    }

    private void ApplyOldest() => _table.Take(_table.Waiting()[0].Id);

    private void Add(int bytes, string names, CancellationTokenSource? client = null, CallTime time = default)
    {
        foreach (var name in names.Split(' '))
        {
            _queue.Add(new TestWaiter(name, bytes, time, client?.Token ?? CancellationToken.None) { Resumed = (_, result) => Resume(name, bytes, result) });
        }
    }

    private void Resume(string name, int bytes, WaitResult result)
    {
        _ended.Add(result == WaitResult.Start ? name : $"{name} {result}");
        if (result == WaitResult.Start)
        {
            TestRequests.Waiting<PutResponse>(_table, TestRequests.Put(name, new string('v', bytes)));
        }
    }

    private sealed class InlineExecutor : BackgroundExecutor
    {
        public override void Queue(IThreadPoolWorkItem work) => work.Execute();
    }
}
