namespace Kv.Persistence.Threading;

/// <summary>Pauses the replay of the log at a start while the persistent actor has too much of it left to apply.</summary>
/// <remarks>
/// <code>
///  journal     reads event n ──Wait──► sends it          waits while more than the limit is on its way
///  actor       receives event n ──Received──► finds out what is committed ──HandedOut──► has it applied
///  applier     applies it ──Applied──► event n is done with
/// </code>
/// It waits only if progress is possible without more events. When the actor has received everything, and all that it handed out is applied, the next event is
/// read regardless of the limit, because that event may be the one that commits the others. Thread-safe.
/// </remarks>
/// <param name="persistenceId">The actor's persistence id.</param>
/// <param name="maxBytes">Bytes of events that may be sent and not applied.</param>
public sealed class ReplayThrottle(string persistenceId, long maxBytes)
{
    private readonly object _gate = new();
    private readonly Queue<(long Event, int Bytes)> _sent = new();
    private readonly Queue<(ulong Position, int Bytes)> _received = new();
    private long _bytes;
    private ulong _handedOut;
    private ulong _applied;
    private bool _hasEnded;

    /// <summary>Persistence id of the actor.</summary>
    public string PersistenceId { get; } = persistenceId;

    /// <summary>Records that an event is received.</summary>
    /// <param name="number">Its sequence number; those before it are received as well.</param>
    /// <param name="position">The event is finished once everything up to this position is applied.</param>
    public void Received(long number, ulong position)
    {
        lock (_gate)
        {
            while (_sent.TryPeek(out var sent) && sent.Event <= number)
            {
                _received.Enqueue((position, _sent.Dequeue().Bytes));
            }

            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Records that everything up to a position will be applied without further events.</summary>
    public void HandedOut(ulong position)
    {
        lock (_gate)
        {
            _handedOut = position;
        }
    }

    /// <summary>Records that everything up to a position is applied.</summary>
    public void Applied(ulong position)
    {
        lock (_gate)
        {
            _applied = position;
            while (_received.TryPeek(out var received) && received.Position <= position)
            {
                _bytes -= _received.Dequeue().Bytes;
            }

            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Removes the limit, because nothing more will be applied.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Waits until the next event may be sent. Called by the journal, on a thread that may wait.</summary>
    internal void Wait(long number, int bytes)
    {
        lock (_gate)
        {
            while (_bytes > maxBytes && !_hasEnded && (_sent.Count > 0 || _applied < _handedOut))
            {
                Monitor.Wait(_gate);
            }

            _sent.Enqueue((number, bytes));
            _bytes += bytes;
        }
    }
}
