using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Threading;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Admission;

/// <summary>Tests a member with room for four proposals, or for one large one.</summary>
public sealed class WriteQueueTests
{
    private const int Small = 2000, Large = 5000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(7);

    private readonly ProposalTable _table = new(new NodeId(1), 0, limit: 100);
    private readonly FakeTimeProvider _clock = new();
    private readonly List<string> _ended = [];
    private readonly WriteQueue _queue;

    public WriteQueueTests()
    {
        _queue = new WriteQueue(_table, maxProposals: 4, maxBytes: Large, _timeout, _clock, new InlineExecutor());
        _table.Taken = _queue.Wake;
    }

    [Fact]
    public void Large_writes_run_in_order_and_small_ones_pass_them()
    {
        Add(Large, "A B C");
        Assert.True(_queue.LetsSmallPass());
        Add(Small, "d");
        Assert.Equal(["A", "d"], _ended);

        ApplyOldest();
        Assert.Equal(["A", "d", "B"], _ended);
    }

    [Fact]
    public void At_the_limit_of_proposals_all_writes_wait_and_small_ones_do_not_starve_a_large_one()
    {
        Add(Small, "a b c d e");
        Add(Large, "F");
        Add(Small, "g");
        Assert.False(_queue.LetsSmallPass());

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

        _clock.Advance(TimeSpan.FromTicks(1));
        ApplyOldest();
        Assert.Equal(["A", "C Canceled", "D Canceled", "B Timeout"], _ended);
        Assert.True(_queue.IsClear);
    }

    private void ApplyOldest() => _table.Take(_table.Waiting()[0].Id);

    private void Add(int bytes, string names, CancellationTokenSource? client = null)
    {
        foreach (var name in names.Split(' '))
        {
            _queue.Add(name, isLarge: bytes == Large, reason => Resume(name, bytes, reason), client?.Token ?? CancellationToken.None);
        }
    }

    private void Resume(string name, int bytes, KvError reason)
    {
        _ended.Add(reason == KvError.None ? name : $"{name} {reason}");
        if (reason == KvError.None)
        {
            TestRequests.Waiting<PutResponse>(_table, TestRequests.Put(name, new string('v', bytes)));
        }
    }

    private sealed class InlineExecutor : BackgroundExecutor
    {
        public override void Queue(IThreadPoolWorkItem work) => work.Execute();
    }
}
