namespace Kv.Actors.Watch;

/// <summary>Counts events sent and events queued, over all streams of a hub; summed up when they are read.</summary>
/// <remarks>Each stream writes its own counters, so that streams do not contend. Thread-safe.</remarks>
internal sealed class WatchEventCounters
{
    private readonly Lock _gate = new();
    private readonly HashSet<Entry> _open = [];
    private long _sentByEnded;

    /// <summary>Number of events written to clients since the start.</summary>
    public long Sent
    {
        get
        {
            lock (_gate)
            {
                return _open.Aggregate(_sentByEnded, static (sum, entry) => sum + entry.Sent);
            }
        }
    }

    /// <summary>Number of events queued or being written, without those that a slow stream has yet to read from history.</summary>
    public long Pending
    {
        get
        {
            lock (_gate)
            {
                return _open.Sum(static entry => entry.Pending);
            }
        }
    }

    /// <summary>Adds a stream.</summary>
    public Entry Open()
    {
        var entry = new Entry();
        lock (_gate)
        {
            _open.Add(entry);
        }

        return entry;
    }

    /// <summary>Removes a stream: its sent events still count, its queued ones do not.</summary>
    public void Close(Entry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        lock (_gate)
        {
            if (_open.Remove(entry))
            {
                _sentByEnded += entry.Sent;
            }
        }
    }

    /// <summary>The counts of one stream, which its actor and its flow write.</summary>
    public sealed class Entry
    {
        private long _queued;
        private long _taken;
        private long _sent;

        /// <summary>Number of events queued or being written.</summary>
        public long Pending => Volatile.Read(ref _queued) + Volatile.Read(ref _taken) - Sent;

        /// <summary>Number of watchers, which the actor sets.</summary>
        public int Watchers { get; set; }

        /// <summary>Number of events written.</summary>
        public long Sent => Volatile.Read(ref _sent);

        /// <summary>From the actor: sets the number of queued events.</summary>
        public void Queued(long events) => Volatile.Write(ref _queued, events);

        /// <summary>From the actor: adds events that are being written.</summary>
        public void Taken(long events) => Volatile.Write(ref _taken, _taken + events);

        /// <summary>From the flow: marks all events passed to <see cref="Taken"/> as written.</summary>
        public void Written() => Volatile.Write(ref _sent, Volatile.Read(ref _taken));
    }
}
