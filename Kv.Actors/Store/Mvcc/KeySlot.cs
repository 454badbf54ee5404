using System.Runtime.CompilerServices;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The tree's value for a key: its only version, or a <see cref="KeyHistory"/>. Most keys have one version and need no list.</summary>
internal static class KeySlot
{
    internal static byte[] Key(object slot) =>
        slot.GetType() == typeof(KeyVersion) ? Unsafe.As<KeyVersion>(slot).Key : ((KeyHistory)slot).Key;

    /// <summary>Returns the newest version, which may be a tombstone.</summary>
    internal static KeyVersion Newest(object slot) =>
        slot.GetType() == typeof(KeyVersion) ? Unsafe.As<KeyVersion>(slot) : ((KeyHistory)slot).Newest;

    /// <summary>The newest version at or before main revision <paramref name="revision"/>, possibly a tombstone; null if there is none.</summary>
    internal static KeyVersion? At(object slot, long revision)
    {
        if (slot is KeyVersion only)
        {
            return only.ModRevision <= revision ? only : null;
        }

        return ((KeyHistory)slot).At(revision);
    }

    /// <summary>Returns the version as <see cref="At"/> does, but null where the key was deleted.</summary>
    internal static KeyVersion? LiveAt(object slot, long revision) => At(slot, revision) is { IsTombstone: false } version ? version : null;

    /// <summary>Adds <paramref name="version"/> as the newest and returns the new slot; the given one is unchanged.</summary>
    internal static object With(object slot, KeyVersion version) =>
        slot is KeyVersion only ? new KeyHistory(only, version) : ((KeyHistory)slot).With(version);
}
