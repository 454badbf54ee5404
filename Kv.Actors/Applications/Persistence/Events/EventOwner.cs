using System.Security.Cryptography;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>An incarnation of a persistent actor. It may change the stored data of its persistence id as long as it knows the last event.</summary>
/// <param name="keys">The keys of its application.</param>
/// <param name="name">Tells an operator, and other incarnations, where the actor runs.</param>
internal sealed class EventOwner(string id, EventKeys keys, string name)
{
    private KnownHistory? _known;

    public string Id => id;

    /// <summary>The address of the actor.</summary>
    public string Name => name;

    /// <summary>The value of the writer key while this actor is the writer: its name, and a line that no other incarnation has.</summary>
    public byte[] Claim { get; } = Encoding.UTF8.GetBytes($"{name}\n{RandomNumberGenerator.GetHexString(16, lowercase: true)}");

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

/// <summary>The end of a persistence id's history, and the state of the keys that prove that it is still the end.</summary>
/// <param name="Highest">The highest sequence number, also if that event is deleted.</param>
/// <param name="IdRevision">The revision of the id's key, which changes before the last event is deleted; 0 if it is missing. A writer does not use it.</param>
/// <param name="Writer">The value of the writer key; null if it is missing.</param>
/// <param name="Last">The event with the highest number; null if it is deleted, or if there is none.</param>
internal sealed record KnownHistory(long Highest, long IdRevision, byte[]? Writer, LastEvent? Last)
{
    /// <summary>A revision of the store that includes this history; 0 if none is known.</summary>
    public long Revision { get; init; }

    /// <summary>The number in the id's key, as of that revision.</summary>
    public long Deleted { get; init; }

    /// <summary>Whether the writer key has a value.</summary>
    public bool HasWriter(byte[]? value) => Writer is null ? value is null : value is not null && Writer.AsSpan().SequenceEqual(value);
}

/// <summary>Identifies a stored event.</summary>
/// <param name="CreateRevision">The revision that created its key. After a restore, another event may have the same.</param>
/// <param name="Hash">A hash of its value, which includes the writer's incarnation and the time.</param>
internal readonly record struct LastEvent(long CreateRevision, Guid Hash)
{
    /// <summary>Identifies the event with a value.</summary>
    public static LastEvent Of(long createRevision, ReadOnlyMemory<byte> value)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        _ = SHA256.HashData(value.Span, hash);
        return new(createRevision, new Guid(hash[..16]));
    }
}
