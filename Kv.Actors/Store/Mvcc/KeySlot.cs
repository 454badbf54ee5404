using System.Runtime.CompilerServices;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The tree's value for a key: its only version, or a <see cref="KeyHistory"/>. Most keys have one version and need no list.</summary>
internal static class KeySlot
{
    internal static byte[] Key(object slot) => Newest(slot).Key;

    internal static int Count(object slot) => slot is KeyHistory versions ? versions.Count : 1;

    internal static KeyVersion Oldest(object slot) => slot as KeyVersion ?? ((KeyHistory)slot).Oldest;

    /// <summary>Returns the newest version, which may be a tombstone.</summary>
    internal static KeyVersion Newest(object slot) =>
        slot.GetType() == typeof(KeyVersion) ? Unsafe.As<KeyVersion>(slot) : ((KeyHistory)slot).Newest;

    /// <summary>Returns the version at an index, 0 being the oldest.</summary>
    internal static KeyVersion Get(object slot, int index, in History history) => slot as KeyVersion ?? ((KeyHistory)slot).Get(index, history);

    /// <summary>The newest version at or before a revision, possibly a tombstone; null if there is none.</summary>
    internal static KeyVersion? At(object slot, Revision revision, in History history)
    {
        if (slot is KeyVersion only)
        {
            return only.Revision <= revision ? only : null;
        }

        var versions = (KeyHistory)slot;
        var index = versions.IndexAt(revision, history);
        return index < 0 ? null : versions.Get(index, history);
    }

    /// <summary>The newest version at or before a main revision, possibly a tombstone; null if there is none.</summary>
    internal static KeyVersion? At(object slot, long revision, in History history)
    {
        var newest = Newest(slot);
        return newest.ModRevision <= revision ? newest : At(slot, EndOf(revision), history);
    }

    /// <summary>Returns the key's version at a main revision; null if it did not exist then.</summary>
    internal static KeyVersion? LiveAt(object slot, long revision, in History history) =>
        At(slot, revision, history) is { IsTombstone: false } version ? version : null;

    /// <summary>Returns the last possible revision with a main revision.</summary>
    internal static Revision EndOf(long main) => new(main, int.MaxValue);
}
