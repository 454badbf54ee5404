using Kv.Actors.Auth;
using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>The history of one published root. Immutable, readable from any thread; it keeps the root in memory.</summary>
public interface IWatchHistory
{
    /// <summary>The root's revision.</summary>
    long CurrentRevision { get; }

    /// <summary>The compact revision: events below it may be gone. 0 before the first compaction.</summary>
    long CompactRevision { get; }

    /// <summary>The revisions from which no watcher may continue.</summary>
    internal SkippedRevisions Skipped => SkippedRevisions.None;

    /// <summary>Users and roles that decide who may read it.</summary>
    AuthState Auth => AuthState.Empty;

    /// <summary>Number of changes.</summary>
    int Count { get; }

    /// <summary>The change at a position, in order of revision. O(1).</summary>
    KeyVersion this[int index] { get; }

    /// <summary>The main revision of the change at a position.</summary>
    internal long RevisionAt(int index) => this[index].ModRevision;

    /// <summary>The key of the change at a position.</summary>
    internal byte[] KeyAt(int index) => this[index].Key;

    /// <summary>Position of the first change with a main revision of at least <paramref name="main"/>; <see cref="Count"/> if there is
    /// none. O(log n).</summary>
    int IndexOf(long main);

    /// <summary>The version of the same key before <paramref name="change"/>; null when it was created by it, was deleted before it, or
    /// is compacted away.</summary>
    KeyVersion? Previous(KeyVersion change);
}
