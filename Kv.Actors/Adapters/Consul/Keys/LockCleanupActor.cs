using Akka.Actor;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Watches for deleted lock keys and releases the locks that have expired. Every member that serves Consul's API runs one.</summary>
/// <remarks>
/// One release runs at a time, and later deletions wait in a bounded queue. The actor scans all locks when it starts, when the queue overflows,
/// when the watch stream restarts and after a failed release. It stops with the <see cref="StoreClient"/>.
/// </remarks>
internal sealed class LockCleanupActor : HandlerActor, IWithTimers
{
    /// <summary>The time that followers wait for the leader to clean up. They cannot rely on it, because the leader may not serve Consul's API.</summary>
    private static readonly TimeSpan _followerDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _retryDelay = TimeSpan.FromSeconds(1);

    private readonly StoreClient _store;
    private readonly ExpiredLocks _locks;
    private readonly ChangedKeys _deleted;
    private readonly IDisposable _listener;
    private readonly CancellationTokenRegistration _onStopping;

    /// <summary>Whether a release is scheduled or running.</summary>
    private bool _isBusy;

    /// <summary>Whether the queue has keys that the running release does not cover.</summary>
    private bool _hasMore;

    /// <summary>Starts listening and queues the first scan.</summary>
    public LockCleanupActor(StoreClient store, ChangeFeed feed, ExpiredLocks locks, int maxQueuedKeys)
    {
        var self = Self;
        var deleted = new ChangedKeys(maxQueuedKeys, () => self.Tell(new KeysDeleted(), ActorRefs.NoSender));
        (_store, _locks, _deleted) = (store, locks, deleted);
        _listener = feed.Listen([KeyRange.Prefix(ConsulKeys.Lock)], (_, change) =>
        {
            if (change is null || change.IsTombstone)
            {
                deleted.Add(change?.Key);
            }
        });
        _onStopping = store.Stopping.Register(() => self.Tell(PoisonPill.Instance, ActorRefs.NoSender));
        deleted.Add(null);

        Receive<KeysDeleted>(_ =>
        {
            _hasMore = true;
            ScheduleRelease();
        });
        Receive<ReleaseDue>(_ => Release());
        Receive<ReleaseEnded>(OnReleaseEnded);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _listener.Dispose();
        _onStopping.Dispose();
        base.PostStop();
    }

    private void ScheduleRelease()
    {
        if (_isBusy || !_hasMore)
        {
            return;
        }

        _isBusy = true;
        if (_store.Node.Status.Raft.IsLeader)
        {
            Release();
        }
        else
        {
            Timers.StartSingleTimer(nameof(ReleaseDue), new ReleaseDue(), _followerDelay);
        }
    }

    private void Release()
    {
        _hasMore = false;
        var releasing = _deleted.Take() is { } keys
            ? _locks.ReleaseAsync(keys.Select(static key => ConsulKeys.NameIn(ConsulKeys.Lock, key).ToArray()))
            : _locks.ReleaseAllAsync();
        releasing.PipeTo(Self, success: static error => new ReleaseEnded(error is null), failure: static _ => new ReleaseEnded(Succeeded: false));
    }

    private void OnReleaseEnded(ReleaseEnded ended)
    {
        if (ended.Succeeded)
        {
            _isBusy = false;
            ScheduleRelease();
            return;
        }

        _deleted.Add(null);                                    // no leader or no space: retry with a full scan, as the keys have left the queue
        Timers.StartSingleTimer(nameof(ReleaseDue), new ReleaseDue(), _retryDelay);
    }

    private sealed record KeysDeleted;

    private sealed record ReleaseDue;

    private sealed record ReleaseEnded(bool Succeeded);
}
