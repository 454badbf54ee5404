using Etcdserverpb;

namespace Kv.Load.Capacity.Loads;

/// <summary>Watchers on one connection, each on a key of its own.</summary>
internal sealed class WatchLoad(LoadClient client, string prefix, int watchersPerStream) : MemoryLoad(client)
{
    private readonly KeyPrefix _prefix = new(prefix);
    private readonly List<WatchCall> _streams = [];
    private int _count;
    private bool _isStepIncomplete;

    public override async Task RunAsync(int amount)
    {
        if (_isStepIncomplete)
        {
            CloseStreamsFrom(_count / watchersPerStream);
        }

        _isStepIncomplete = true;
        while (_streams.Count * watchersPerStream < amount)
        {
            _streams.Add(new WatchCall(Client));
        }

        await Concurrently.ForAsync(_count / watchersPerStream, _streams.Count, atOnce: 8, index =>
        {
            var first = Math.Max(_count, index * watchersPerStream);
            var end = Math.Min(amount, (index + 1) * watchersPerStream);
            var requests = Enumerable.Range(first, end - first).Select(number => new WatchCreateRequest { Key = _prefix.Key(number) });
            return _streams[index].CreateAsync([.. requests]);
        });
        _count = amount;
        _isStepIncomplete = false;
    }

    public override async Task CheckHeldAsync()
    {
        foreach (var number in Sample(_count))
        {
            var key = _prefix.Key(number);
            await Client.PutAsync(key, valueBytes: 32);
            var response = await _streams[number / watchersPerStream].NextAsync();
            Require(response.Events is [var change] && change.Kv.Key == key && IsIntact(change.Kv), "a watcher got another event than its own");
        }

        if (_streams.Find(static stream => stream.Reading.IsCompleted) is { } ended)
        {
            await ended.Reading;
        }
    }

    private void CloseStreamsFrom(int index)
    {
        _streams[index..].ForEach(static stream => stream.Dispose());
        _streams.RemoveRange(index, _streams.Count - index);
        _count = index * watchersPerStream;
    }
}
