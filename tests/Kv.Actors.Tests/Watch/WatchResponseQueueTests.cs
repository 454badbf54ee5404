using Kv.Actors.Model;
using Kv.Actors.Watch;
using Xunit;

namespace Kv.Actors.Tests.Watch;

public sealed class WatchResponseQueueTests
{
    private readonly WatchResponseQueue _queue = new(new WatchLimits { QueueResponses = 3, QueueBytes = 10_000 });

    [Fact]
    public void It_is_full_at_its_bound_of_responses_or_of_bytes()
    {
        Add(1, bytes: 10, times: 3);
        Assert.Equal((true, false), (_queue.IsFull(watchers: 0), _queue.IsFull(watchers: 1)));
        Add(1, bytes: 10_000);
        Assert.True(_queue.IsFull(watchers: 100));
        Assert.True(_queue.FreeBytes < 0);
    }

    [Fact]
    public void Responses_after_the_first_are_taken_within_the_budget_and_the_rest_stay_in_order()
    {
        Assert.Null(_queue.Take(1, watchers: 1));
        Add(1, bytes: 5000);
        Add(2, bytes: 100, times: 2);
        var all = _queue.Bytes;
        Assert.Equal([1], Ids(_queue.Take(1000, watchers: 1)));
        Assert.True(_queue.Bytes < all && _queue.Events == 2);
        Assert.Equal([2, 2], Ids(_queue.Take(1000, watchers: 1)));
        Assert.Equal((0, 0L, 0L), (_queue.Count, _queue.Bytes, _queue.Events));
    }

    [Fact]
    public void A_watcher_whose_events_are_dropped_keeps_the_answers_to_its_requests()
    {
        _queue.Add(WatchResponse.Created(1, 5));
        _queue.Add(WatchResponse.Canceled(1, 5));
        _queue.Add(WatchResponse.Created(1, 6));
        Add(1, bytes: 10);
        Add(2, bytes: 10);
        _queue.Drop(new HashSet<long> { 1 });
        Assert.Equal(1, _queue.Events);
        Assert.Equal([1, 1, 1, 2], Ids(_queue.Take(100_000, watchers: 2)));
    }

    private static long[] Ids(WatchResponseBatch? batch) => [.. batch!.Responses.Select(static response => response.WatchId)];

    private void Add(long watchId, int bytes, int times = 1)
    {
        for (var i = 0; i < times; i++)
        {
            var put = new KeyVersion("k"u8.ToArray(), new byte[bytes], new Revision(7, 0), 7, 1, LeaseId.None);
            _queue.Add(WatchResponse.Events(watchId, 7, new EventBatch([put]), prevKv: false));
        }
    }
}
