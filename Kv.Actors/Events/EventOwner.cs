namespace Kv.Actors.Events;

/// <summary>An incarnation of a persistent actor. It may change the stored data of its persistence id as long as it knows the last event.</summary>
/// <param name="id">The persistence id.</param>
/// <param name="keys">The keys of its application.</param>
/// <param name="name">Tells an operator, and other incarnations, where the actor runs.</param>
internal sealed class EventOwner(string id, EventKeys keys, string name)
{
    private KnownHistory? _known;

    /// <summary>The persistence id.</summary>
    public string Id => id;

    /// <summary>The value of the writer key while this actor is the writer.</summary>
    public string Name => name;

    /// <summary>The prefix of its event keys.</summary>
    public byte[] Events { get; } = keys.EventsOf(id);

    /// <summary>The key that each new writer changes.</summary>
    public byte[] Writer { get; } = keys.Writer(id);

    /// <summary>The history as the actor knows it; null before its recovery.</summary>
    public KnownHistory? Known
    {
        get => Volatile.Read(ref _known);
        set => Volatile.Write(ref _known, value);
    }

    /// <summary>Replaces <see cref="Known"/>, unless a write has replaced it first.</summary>
    public void Refresh(KnownHistory before, KnownHistory after) => Interlocked.CompareExchange(ref _known, after, before);
}

/// <summary>The end of a persistence id's history, and the revisions that prove that it is still the end.</summary>
/// <param name="Highest">The highest sequence number, also if that event is deleted.</param>
/// <param name="IdRevision">The revision of the id's key, which changes before the last event is deleted; 0 if the id has never had an event.</param>
/// <param name="WriterRevision">The revision at which this actor put the writer key; 0 if it has not, or if the key has changed since.</param>
internal sealed record KnownHistory(long Highest, long IdRevision, long WriterRevision)
{
    /// <summary>A revision of the store that includes this history; 0 if none is known.</summary>
    public long Revision { get; init; }
}
