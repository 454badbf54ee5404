using System.Collections.Concurrent;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Actors.Watch;

namespace Kv.Gateway.Consul;

/// <summary>Watches the keys of Consul's API through one stream and tells each listener of the changes under its ranges. It begins with the first listener.</summary>
/// <param name="node">The member.</param>
/// <param name="ranges">All keys that anybody may listen to.</param>
/// <param name="clock">For the pause before a stream that ended is opened again.</param>
/// <param name="stopping">Ends it; listeners are told then that something may have changed.</param>
internal sealed class ChangeFeed(Func<KvNode> node, IReadOnlyList<KeyRange> ranges, TimeProvider clock, CancellationToken stopping)
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly KeyRangeIndex<Listener> _index = new();
    private readonly ConcurrentDictionary<Listener, bool> _listeners = new();
    private readonly Lock _gate = new();
    private readonly List<Listener> _found = [];               // of the stream's turn
    private TaskCompletionSource _watching = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isRunning;

    /// <summary>Adds a listener.</summary>
    /// <param name="keys">What it listens to.</param>
    /// <param name="changed">Is told of each change with a state that has it, or of no change in particular when any may have been missed. It must return soon.</param>
    /// <returns>Removes it.</returns>
    public IDisposable Listen(IReadOnlyList<KeyRange> keys, Action<StoreRoot, KeyVersion?> changed)
    {
        var listener = new Listener(this, changed);
        _listeners[listener] = true;
        listener.Registrations = [.. keys.Select(range => _index.Add(range, listener))];
        lock (_gate)
        {
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(RunAsync, CancellationToken.None);
            }
        }

        return listener;
    }

    /// <summary>Completes when every change from then on reaches the listeners: what is read after it misses none.</summary>
    public Task WatchingAsync()
    {
        lock (_gate)
        {
            return _watching.Task;
        }
    }

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            var (created, ended) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            var watch = await node().OpenWatchAsync(batch =>
            {
                foreach (var response in batch.Responses)
                {
                    if (response.IsCanceled)
                    {
                        ended.TrySetResult();                  // what it needed is compacted: changes were missed
                    }
                    else if (response.IsCreated && ++created == ranges.Count)
                    {
                        Begin();
                    }

                    Tell(response);
                }

                return Task.CompletedTask;
            }).ConfigureAwait(false);
            foreach (var range in ranges)
            {
                await watch.CreateAsync(new WatchSpec { Range = range, User = AuthState.Root }).ConfigureAwait(false);
            }

            Task over = Task.WhenAny(watch.Ended, ended.Task);
            await over.WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                if (_watching.Task.IsCompleted)
                {
                    _watching = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }

            await watch.CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(_pause, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Begin();                                               // whoever waits looks once more, and sees that the member stops
    }

    private void Begin()
    {
        lock (_gate)
        {
            _watching.TrySetResult();
        }

        var root = node().PublishedState.Current;
        foreach (var listener in _listeners.Keys)
        {
            listener.Changed(root, null);
        }
    }

    private void Tell(in WatchResponse response)
    {
        if (response.Count == 0)
        {
            return;
        }

        var root = node().PublishedState.Current;              // published before the event came
        for (var i = 0; i < response.Count; i++)
        {
            var (batch, at) = response[i];
            var change = batch[at];
            _found.Clear();
            _index.Find(change.Key, _found);
            foreach (var listener in _found)
            {
                listener.Changed(root, change);
            }
        }
    }

    private sealed class Listener(ChangeFeed feed, Action<StoreRoot, KeyVersion?> changed) : IDisposable
    {
        public Action<StoreRoot, KeyVersion?> Changed => changed;

        public object[] Registrations { get; set; } = [];

        public void Dispose()
        {
            if (feed._listeners.TryRemove(this, out _))
            {
                foreach (var registration in Registrations)
                {
                    feed._index.Remove(registration);
                }
            }
        }
    }
}
