using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Watch;

namespace Kv.Actors.Replication;

/// <summary>Adapts a store's root to the history that watches read. It keeps the whole root in memory, so it must not be kept for long.</summary>
public sealed class WatchHistory(MvccRoot root, AuthState? auth = null) : IWatchHistory
{
    /// <inheritdoc/>
    public long CurrentRevision => root.CurrentRevision;

    /// <inheritdoc/>
    public long CompactRevision => root.CompactRevision;

    /// <inheritdoc/>
    public AuthState Auth => auth ?? AuthState.Empty;

    /// <inheritdoc/>
    public int Count => root.History.Count;

    /// <inheritdoc/>
    public KeyVersion this[int index] => root.History[index];

    /// <inheritdoc/>
    public int IndexOf(long main) => root.History.IndexOf(main);

    /// <inheritdoc/>
    public KeyVersion? Previous(KeyVersion change) => root.Previous(change);

    SkippedRevisions IWatchHistory.Skipped => root.Skipped;

    long IWatchHistory.RevisionAt(int index) => root.History.RevisionAt(index).Main;

    byte[] IWatchHistory.KeyAt(int index) => root.History.KeyAt(index);
}
