using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Dispatch.SysMsg;

namespace Kv.Actors.Clustering;

/// <summary>Stops a node's actors from handling messages as soon as its lease may have expired, even after a process pause. Thread-safe.</summary>
/// <remarks><see cref="FencedMailbox"/> checks it before each message. A closed fence reopens only through <see cref="Open"/>.</remarks>
internal sealed class ClusterFence
{
    private readonly ConcurrentDictionary<IActorRef, bool> _heldUp = new();
    private volatile Guard _guard = new(null);
    private volatile bool _isClosed;

    /// <summary>Whether actors may handle messages. True while the node has no lease, because no other node depends on it yet.</summary>
    public bool IsOpen => !_isClosed && _guard.IsOpen;

    /// <summary>The lease that it depends on.</summary>
    public IClusterLease? Lease => _guard.Lease;

    /// <summary>Whether an actor may handle messages. A blocked actor is woken when the fence opens.</summary>
    public bool LetsPass(IActorRef actor)
    {
        if (IsOpen)
        {
            return true;
        }

        _heldUp.TryAdd(actor, true);
        return IsOpen;                                         // it may have been opened before the actor was noted
    }

    /// <summary>Resumes all actors, for as long as a lease is held.</summary>
    /// <param name="lease">The lease of the node's heartbeat key; null only for a node that is in no cluster.</param>
    public void Open(IClusterLease? lease)
    {
        Interlocked.Exchange(ref _guard, new Guard(lease));
        foreach (var actor in _heldUp.Keys)
        {
            _heldUp.TryRemove(actor, out _);

            // The system message does nothing, but it makes the dispatcher run the mailbox.
            ((IInternalActorRef)actor).SendSystemMessage(new Unwatch((IInternalActorRef)actor, ActorRefs.Nobody));
        }
    }

    /// <summary>Closes the fence until the next <see cref="Open"/>.</summary>
    public void Suspend() => _guard.End();

    /// <summary>Closes the fence permanently.</summary>
    public void Close() => _isClosed = true;

    /// <summary>A lease that stays invalid once it may have expired.</summary>
    private sealed class Guard(IClusterLease? lease)
    {
        private volatile bool _isOver;

        public IClusterLease? Lease => lease;

        public bool IsOpen
        {
            get
            {
                if (!_isOver && lease is { IsHeld: false })
                {
                    _isOver = true;
                }

                return !_isOver;
            }
        }

        public void End() => _isOver = true;
    }
}
