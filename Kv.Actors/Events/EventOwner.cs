namespace Kv.Actors.Events;

/// <summary>An incarnation of a persistent actor and its right to write. It loses that right as soon as another incarnation recovers.</summary>
internal sealed class EventOwner(string id, EventKeys keys)
{
    /// <summary>The persistence id.</summary>
    public string Id => id;

    /// <summary>The prefix of its event keys.</summary>
    public byte[] Events { get; } = keys.EventsOf(id);

    /// <summary>The key that each recovery changes.</summary>
    public byte[] Writer { get; } = keys.Writer(id);

    /// <summary>
    /// The revision of that key while this owner may write; 0 for an actor that has not recovered, which may write as long as no other has recovered.
    /// </summary>
    public long Revision { get; set; }

    /// <summary>The value of that key, which identifies this owner; empty before recovery.</summary>
    public string Token { get; set; } = "";

    /// <summary>Whether the persistence id is known to have had events.</summary>
    public bool HasEvents { get; set; }
}
