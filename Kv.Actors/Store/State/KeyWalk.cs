using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>Walks through all keys, slice by slice, and starts over at the end.</summary>
/// <remarks>
/// Each slice is read at the revision that was current when the previous slice was taken. The other members have reached that revision by now, so none has to
/// wait.
/// <code>
///  call      newest revision   slice
///  Take      40                none yet
///  Take      52                a to f, at 40
///  Advance
///  Take      60                f to m, at 52
/// </code></remarks>
/// <param name="keysPerSlice">Keys in a slice, at least 1. Long values make it shorter.</param>
internal sealed class KeyWalk(int keysPerSlice)
{
    private const long SliceBytes = 4 << 20;                   // half a millisecond of work, like a thousand short keys

    private KeyRange _rest = KeyRange.All;
    private long _revision;

    /// <summary>Takes the next slice. The position does not move until <see cref="Advance"/>. O(keys in it).</summary>
    /// <param name="root">The newest state.</param>
    /// <returns>The slice; null while there is no revision yet that the others can have reached, or while the keys are copied from another cluster.</returns>
    public KeySlice? Take(StoreRoot root)
    {
        var revision = Math.Max(_revision, root.Kv.CompactRevision);
        _revision = root.Takeover.IsActive ? 0 : root.Kv.CurrentRevision;
        return revision > 0 && !root.Takeover.IsActive ? root.Kv.Slice(_rest, revision, keysPerSlice, SliceBytes).Value : null;
    }

    /// <summary>Moves past a slice.</summary>
    /// <returns>Whether it was the last one: all keys have been walked through.</returns>
    public bool Advance(KeySlice slice)
    {
        _rest = slice.Range.IsFromKey ? KeyRange.All : new KeyRange(slice.Range.End!, KeyRange.All.End);
        return slice.Range.IsFromKey;
    }
}
