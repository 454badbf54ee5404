using System.Numerics;
using Kv.Persistence.Io;

namespace Kv.Actors.Undo;

/// <summary>Counts the keys of an undo by action, and keeps the first few of each. One writer at a time; any thread may read the progress.</summary>
/// <param name="listedKeys">Number of keys to keep for each action.</param>
internal sealed class UndoTally(int listedKeys)
{
    private readonly long[] _counts = new long[(int)UndoAction.LeaseDenied + 1];
    private readonly List<byte[]>?[] _keys = new List<byte[]>?[(int)UndoAction.LeaseDenied + 1];
    private long _writes;
    private volatile bool _isReadingBackup;

    /// <summary>Number of keys so far that are recreated, reverted or deleted.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>A checksum of the keys that are written and their current revisions, by which a preview is recognized after a compaction.</summary>
    public uint Checksum { get; private set; }

    /// <summary>Whether the undo is waiting for a state from the backup.</summary>
    public bool IsReadingBackup
    {
        get => _isReadingBackup;
        set => _isReadingBackup = value;
    }

    public long CountOf(UndoAction action) => _counts[(int)action];

    /// <summary>Returns the first keys of an action. They are the store's arrays, and must not be modified.</summary>
    public IReadOnlyList<byte[]> KeysOf(UndoAction action) => _keys[(int)action] ?? [];

    public void Add(UndoStep step)
    {
        if (_counts[(int)step.Action]++ < listedKeys)
        {
            (_keys[(int)step.Action] ??= []).Add(step.Key);
        }

        if (step.IsWrite)
        {
            Checksum = BitOperations.Crc32C(BitOperations.Crc32C(Checksum, Crc32C.Compute(step.Key)), (ulong)(step.Current?.ModRevision ?? 0));
            Volatile.Write(ref _writes, _writes + 1);
        }
    }
}
