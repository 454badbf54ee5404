namespace Kv.Testing.History;

/// <summary>One event: a put has the key's new state, a delete only key and mod revision.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WatchEvent(bool IsDelete, KeyRecord Now, KeyRecord? Previous)
{
    /// <inheritdoc/>
    public override string ToString() => IsDelete ? $"delete {Now.Key} @{Now.ModRevision}" : $"put {Now}";
}

/// <summary>One response on a watch: events, or a progress notification when there are none.</summary>
/// <param name="At">When it reached the client.</param>
/// <param name="HeaderRevision">The header's revision.</param>
/// <param name="Fragment">Whether more events of the same revision follow in the next response.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record WatchBatch(Moment At, long HeaderRevision, IReadOnlyList<WatchEvent> Events, bool Fragment = false);

/// <summary>One watch on one member, from its creation to its end.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchSession(string connection, long start)
{
    private readonly List<WatchBatch> _batches = [];

    /// <summary>Identifies the member's process that served the watch.</summary>
    public string Connection { get; } = connection;

    /// <summary>First revision it asked for.</summary>
    public long Start { get; } = start;

    /// <summary>The responses in order.</summary>
    public IReadOnlyList<WatchBatch> Batches => _batches;

    /// <summary>The compact revision, if the watch was cancelled because its start revision was compacted; otherwise 0.</summary>
    public long CompactRevision { get; set; }

    /// <summary>Records a response.</summary>
    public void Add(WatchBatch batch) => _batches.Add(batch);
}

/// <summary>The events that one client received for a range, over any number of watches. One thread fills it; read it after that thread ends.</summary>
/// <param name="name">The client, for messages only.</param>
/// <param name="key">Start of the range.</param>
/// <param name="end">End of the range, as in <see cref="KvRequest.Range"/>.</param>
/// <param name="prevKv">Whether it asked for previous states.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchLog(string name, string key, string? end = null, bool prevKv = false)
{
    private readonly List<WatchSession> _sessions = [];

    /// <summary>Name of the client.</summary>
    public string Name { get; } = name;

    /// <summary>Start of the range.</summary>
    public string Key { get; } = key;

    /// <summary>End of the range.</summary>
    public string? End { get; } = end;

    /// <summary>Whether it asked for previous states.</summary>
    public bool PrevKv { get; } = prevKv;

    /// <summary>The client's watches in order.</summary>
    public IReadOnlyList<WatchSession> Sessions => _sessions;

    /// <summary>All events of all its watches.</summary>
    public IEnumerable<WatchEvent> Events => _sessions.SelectMany(static s => s.Batches).SelectMany(static b => b.Events);

    /// <summary>The next revision to request: after all events received, and after the compact revision.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>Starts at a later revision than the first; earlier events are not expected.</summary>
    public void StartAt(long revision) => Next = revision;

    /// <summary>Records a new watch, from <see cref="Next"/> on unless the caller says otherwise.</summary>
    public WatchSession Open(string connection, long? start = null)
    {
        Next = start ?? Next;
        var session = new WatchSession(connection, Next);
        _sessions.Add(session);
        return session;
    }

    /// <summary>Records a response on the newest watch.</summary>
    public void Add(WatchBatch batch)
    {
        _sessions[^1].Add(batch);
        if (batch.Events.Count > 0 && !batch.Fragment)
        {
            Next = Math.Max(Next, batch.Events[^1].Now.ModRevision + 1);
        }
        else if (batch.Events.Count == 0)
        {
            Next = Math.Max(Next, batch.HeaderRevision + 1);
        }
    }

    /// <summary>
    /// Records that a compaction cancelled the newest watch. The next watch starts after the compact revision, because a delete at that revision
    /// leaves no record.
    /// </summary>
    public void Compacted(long revision)
    {
        _sessions[^1].CompactRevision = revision;
        Next = Math.Max(Next, revision + 1);
    }
}
