namespace Kv.Actors.Raft;

/// <summary>Kinds of log entries. Numbers are etcd's.</summary>
public enum EntryType : byte
{
    /// <summary>Data of the application; without any, the entry has no effect.</summary>
    Normal = 0,

    /// <summary>A <see cref="Raft.ConfChange"/>: one member.</summary>
    ConfChange = 1,

    /// <summary>A <see cref="Raft.ConfChangeV2"/>: any number of members, possibly through a joint configuration.</summary>
    ConfChangeV2 = 2,

    /// <summary>
    /// The first entry of a leader's term, with the number of its election (<see cref="Raft.TermHistory"/>). It has no effect on
    /// the application.
    /// </summary>
    TermStart = 3,
}

/// <summary>One log entry. Immutable, its bytes included, as log, messages and journal share them without a copy.</summary>
public sealed class Entry(ulong term, ulong index, EntryType type, ReadOnlyMemory<byte> data)
{
    /// <summary>The bytes that an entry counts in size limits in addition to its payload: the maximum wire size of its fields.</summary>
    public const int OverheadBytes = 24;

    /// <summary>The term of the leader that made it; 0 in a proposal on its way to the leader.</summary>
    public ulong Term { get; } = term;

    /// <summary>Position in the log, from 1; 0 in a proposal on its way to the leader.</summary>
    public ulong Index { get; } = index;

    /// <summary>The kind of <see cref="Data"/>.</summary>
    public EntryType Type { get; } = type;

    /// <summary>The payload; may be empty.</summary>
    public ReadOnlyMemory<byte> Data { get; } = data;

    /// <summary>Bytes that this entry counts in the limits of messages, in-flight data and unapplied entries.</summary>
    public int Size => Data.Length + OverheadBytes;

    /// <summary>Whether applying it may change the membership.</summary>
    public bool IsConfChange => Type is EntryType.ConfChange or EntryType.ConfChangeV2;

    /// <summary>Formats term, index, type and length, never the payload.</summary>
    public override string ToString() => $"{Term}/{Index} {Type} {Data.Length}B";
}
