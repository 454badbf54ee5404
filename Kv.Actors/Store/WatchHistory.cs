using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Watch;

namespace Kv.Actors.Replication;

/// <summary>Adapts a store's root to the history that watches read. It keeps the whole root in memory, so it must not be kept for long.</summary>
public sealed class WatchHistory(MvccRoot root, AuthState? auth = null) : IWatchHistory
{
    private readonly History _history = root.History;

    /// <inheritdoc/>
    public long CurrentRevision => root.CurrentRevision;

    /// <inheritdoc/>
    public long CompactRevision => root.CompactRevision;

    /// <inheritdoc/>
    public AuthState Auth => auth ?? AuthState.Empty;

    /// <inheritdoc/>
    public int Count => _history.Count;

    /// <inheritdoc/>
    public KeyVersion this[int index] => _history[index];

    /// <inheritdoc/>
    public int IndexOf(long main) => _history.IndexOf(main);

    /// <inheritdoc/>
    public KeyVersion? Previous(KeyVersion change) => root.Previous(change);

    long IWatchHistory.RevisionAt(int index) => _history.RevisionAt(index).Main;

    byte[] IWatchHistory.KeyAt(int index) => _history.KeyAt(index);
}
