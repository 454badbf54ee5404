using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Watch;

namespace Kv.Actors.Adapters.Shared;

/// <summary>Watches an adapter's keys through one stream, and notifies each listener of the changes in its own ranges. Thread-safe.</summary>
/// <remarks>The stream opens with the first listener, and opens again whenever it ends.</remarks>
/// <param name="store">The feed ends when this client stops.</param>
/// <param name="ranges">Must cover the ranges of all listeners.</param>
internal sealed class ChangeFeed(StoreClient store, IReadOnlyList<KeyRange> ranges)
{
    private static readonly TimeSpan _reopenDelay = TimeSpan.FromSeconds(1);

    private readonly KeyRangeIndex<Listener> _index = new();
    private readonly List<Listener> _matches = [];             // only the stream's callback uses it
    private readonly Lock _gate = new();                       // guards the fields below
    private readonly HashSet<Listener> _listeners = [];
    private TaskCompletionSource? _watching;
    private bool _isRunning;

    /// <summary>Adds a listener. Dispose the result to remove it.</summary>
    /// <param name="keys">The ranges to listen to.</param>
    /// <param name="changed">
    /// Receives each change with a state that contains it, and must return quickly. The change is null when any key may have changed: each time
    /// the stream opens, and when the feed ends.
    /// </param>
    public IDisposable Listen(IReadOnlyList<KeyRange> keys, Action<StoreRoot, KeyVersion?> changed)
    {
        var listener = new Listener(this, changed);
        listener.Registrations = [.. keys.Select(range => _index.Add(range, listener))];
        bool isFirst;
        lock (_gate)
        {
            _listeners.Add(listener);
            (isFirst, _isRunning) = (!_isRunning, true);
        }

        if (isFirst)
        {
            _ = RunAsync();
        }

        return listener;
    }

    /// <summary>Completes when the stream is open. A listener that reads the state afterwards misses no change.</summary>
    public Task WatchingAsync()
    {
        lock (_gate)
        {
            return (_watching ??= store.Promise()).Task;
        }
    }

    private async Task RunAsync()
    {
        while (!store.Stopping.IsCancellationRequested)
        {
            await WatchAsync().ConfigureAwait(false);
            if (store.LocalState.Kv.IsReleased)
            {
                NotifyListeners();                             // waiting requests must let go of the old state
            }

            await store.PauseAsync(_reopenDelay).ConfigureAwait(false);
        }

        NotifyAll();                                           // wakes the waiting requests, which then see that the member is stopping
    }

    /// <summary>Runs one watch stream until it ends.</summary>
    private async Task WatchAsync()
    {
        var (created, canceled) = (0, store.Promise());
        var watch = await store.OpenWatchAsync(batch =>
        {
            foreach (var response in batch.Responses)
            {
                if (response.IsCanceled)
                {
                    canceled.TrySetResult();                   // a compaction overtook the stream, so changes were missed
                }
                else if (response.IsCreated && ++created == ranges.Count)
                {
                    NotifyAll();
                }

                Notify(response);
            }

            return Task.CompletedTask;
        }).ConfigureAwait(false);
        foreach (var range in ranges)
        {
            await watch.CreateAsync(new WatchSpec { Range = range, User = AuthState.Root }).ConfigureAwait(false);
        }

        Task ended = Task.WhenAny(watch.Ended, canceled.Task);
        await ended.WaitAsync(store.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (_watching is { Task.IsCompleted: true })
            {
                _watching = null;
            }
        }

        await watch.CloseAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void NotifyAll()
    {
        TaskCompletionSource watching;
        lock (_gate)
        {
            watching = _watching ??= store.Promise();
        }

        watching.TrySetResult();
        NotifyListeners();
    }

    private void NotifyListeners()
    {
        Listener[] listeners;
        lock (_gate)
        {
            listeners = [.. _listeners];
        }

        var root = store.LocalState;
        foreach (var listener in listeners)
        {
            listener.Changed(root, null);
        }
    }

    private void Notify(in WatchResponse response)
    {
        if (response.Count == 0)
        {
            return;
        }

        var root = store.LocalState;                           // a state is published before its events are sent
        for (var i = 0; i < response.Count; i++)
        {
            var (batch, at) = response[i];
            var change = batch[at];
            _matches.Clear();
            _index.Find(change.Key, _matches);
            foreach (var listener in _matches)
            {
                listener.Changed(root, change);
            }
        }
    }

    private void Remove(Listener listener)
    {
        lock (_gate)
        {
            if (!_listeners.Remove(listener))
            {
                return;
            }
        }

        foreach (var registration in listener.Registrations)
        {
            _index.Remove(registration);
        }
    }

    private sealed class Listener(ChangeFeed feed, Action<StoreRoot, KeyVersion?> changed) : IDisposable
    {
        public Action<StoreRoot, KeyVersion?> Changed => changed;

        public object[] Registrations { get; set; } = [];

        public void Dispose() => feed.Remove(this);
    }
}
