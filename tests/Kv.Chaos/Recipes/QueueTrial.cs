using System.Collections.Concurrent;
using Kv.Client;
using Kv.Client.Recipes;

namespace Kv.Chaos.Recipes;

/// <summary>Checks that a queue gives each item to one consumer: the lower priority value first, and equal priorities in order of insertion.</summary>
internal sealed class QueueTrial(string[] endpoints, int seed) : Trial("queue", endpoints, seed)
{
    private const int Sides = 3;                                 // equal numbers of producers and consumers

    /// <summary>Producers are faster than consumers. Without a limit, a long run ends with more items than the time for recovery allows to take.</summary>
    private const int MaxBacklog = 1000;

    private readonly ConcurrentDictionary<string, Added> _added = [];
    private readonly ConcurrentQueue<Taken> _taken = [];
    private int _perhapsTaken;

    public override async Task RunAsync(CancellationToken stop)
    {
        var takers = Enumerable.Range(0, Sides).Select(_ => TakeAsync(stop)).ToList();
        await Task.WhenAll(Enumerable.Range(0, Sides).Select(i => AddAsync(i, stop)));
        await Task.WhenAll(takers);
        await using var kv = Connect();
        while (await AnsweredAsync(() => TakeOnceAsync(new KvQueue(kv, Name).TryDequeueAsync())))
        {
            // Drain the remaining items.
        }

        Verify();
    }

    private async Task AddAsync(int producer, CancellationToken stop)
    {
        var random = RandomOf($"producer {producer}");
        await using var kv = Connect();
        var queue = new KvQueue(kv, Name);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var (item, priority, begun) = ($"{producer}-{i}", random.Next(4) == 0 ? random.Next(-1, 2) : 0, Now);
            try
            {
                await queue.EnqueueAsync(item, priority, CancellationToken.None);
                _added[item] = new Added(item, priority, begun, Now, IsCertain: true);
            }
            catch (KvUnavailableException failure)
            {
                _added[item] = new Added(item, priority, begun, long.MaxValue, IsCertain: false);
                _added.Remove(failure.MayBeApplied ? "" : item, out _);
            }

            do
            {
                await RestAsync(random, 40);
            }
            while (_added.Count - _taken.Count > MaxBacklog && !stop.IsCancellationRequested);
        }
    }

    private async Task TakeAsync(CancellationToken stop)
    {
        await using var kv = Connect();
        var queue = new KvQueue(kv, Name);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await TakeOnceAsync(DequeueAsync());
            }
            catch (KvUnavailableException)
            {
                // No member serves at the moment, so retry.
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
        }

        async Task<KvBytes?> DequeueAsync() => await queue.DequeueAsync(stop);
    }

    /// <summary>Takes an item and records it; returns false if the queue was empty.</summary>
    private async Task<bool> TakeOnceAsync(Task<KvBytes?> taking)
    {
        var begun = Now;
        try
        {
            if (await taking is not { } item)
            {
                return false;
            }

            _taken.Enqueue(new Taken(item.ToString(), begun, Now));
            return true;
        }
        catch (KvUnavailableException failure) when (failure.MayBeApplied)
        {
            Interlocked.Increment(ref _perhapsTaken);
            return true;
        }
    }

    private void Verify()
    {
        foreach (var twice in _taken.GroupBy(static taken => taken.Item).Where(static takes => takes.Count() > 1))
        {
            Report($"{twice.Key} was taken {twice.Count()} times");
        }

        foreach (var unknown in _taken.Where(one => !_added.ContainsKey(one.Item)))
        {
            Report($"{unknown.Item} was taken and never added");
        }

        var taken = _taken.Where(one => _added.ContainsKey(one.Item)).DistinctBy(static one => one.Item).ToDictionary(static one => one.Item);
        var missing = _added.Values.Where(one => one.IsCertain && !taken.ContainsKey(one.Item)).Select(static one => one.Item).ToList();
        if (missing.Count > _perhapsTaken)
        {
            Report($"{string.Join(", ", missing)} were added and never taken");
        }

        VerifyOrder(taken.Values);
    }

    /// <summary>Compares each item with those taken before it. Of each priority, only the last taken and the last added can show a wrong order.</summary>
    private void VerifyOrder(ICollection<Taken> all)
    {
        var byEnd = new Queue<Taken>(all.OrderBy(static taken => taken.End));
        Dictionary<int, Taken> lastTaken = [], lastAdded = [];
        foreach (var current in all.OrderBy(static taken => taken.Begin))
        {
            while (byEnd.Peek().End < current.Begin)
            {
                var earlier = byEnd.Dequeue();
                KeepLatest(lastTaken, earlier, static taken => taken.Begin);
                KeepLatest(lastAdded, earlier, taken => _added[taken.Item].Begin);
            }

            Show();
            var first = _added[current.Item];
            foreach (var late in lastTaken.Values.Union(lastAdded.Values).Where(other => IsBefore(first, _added[other.Item], other)))
            {
                Report($"{first} was taken after {_added[late.Item]}");
            }
        }
    }

    private void KeepLatest(Dictionary<int, Taken> byPriority, Taken taken, Func<Taken, long> timeOf)
    {
        var priority = _added[taken.Item].Priority;
        if (!byPriority.TryGetValue(priority, out var kept) || timeOf(taken) > timeOf(kept))
        {
            byPriority[priority] = taken;
        }
    }

    /// <summary>Whether an item was certainly queued ahead of another item when that item was taken.</summary>
    private static bool IsBefore(Added first, Added other, Taken taken) =>
        first.Priority < other.Priority ? first.End < taken.Begin : first.Priority == other.Priority && first.End < other.Begin;

    private sealed record Added(string Item, int Priority, long Begin, long End, bool IsCertain);

    private sealed record Taken(string Item, long Begin, long End);
}
