using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>
/// The hub without its actor: matches changes to watchers, and knows up to which revision everything was pushed and which streams
/// wait for progress.
/// </summary>
/// <remarks>Not thread-safe. Everything told to one stream must reach it in the order of the calls to <c>tell</c>.</remarks>
/// <typeparam name="TStream">The type that identifies a stream, by reference.</typeparam>
internal sealed class WatchHub<TStream>
    where TStream : class
{
    private readonly WatchMatcher<TStream> _matcher;
    private readonly Action<TStream, WatchStreamCommand> _tell;
    private readonly Action<TStream, WatchMatch[]> _push;
    private readonly Action<TStream, long> _left;
    private readonly List<(TStream Stream, WatchHubCommand.AskProgress Ask)> _asking = [];
    private IWatchHistory _root;

    /// <param name="limits">Bounds of every stream.</param>
    /// <param name="root">The root published when it starts.</param>
    /// <param name="tell">Sends to a stream.</param>
    public WatchHub(WatchLimits limits, IWatchHistory root, Action<TStream, WatchStreamCommand> tell)
    {
        ArgumentNullException.ThrowIfNull(root);
        ArgumentNullException.ThrowIfNull(tell);
        _matcher = new WatchMatcher<TStream>(limits);
        _root = root;
        _tell = tell;
        _push = (stream, matches) => tell(stream, new WatchStreamCommand.Push(matches));
        _left = (stream, revision) => tell(stream, new WatchStreamCommand.Left(revision));
    }

    /// <summary>The revision up to which everything was pushed.</summary>
    public long Revision => _root.CurrentRevision;

    /// <summary>Number of synced watchers.</summary>
    public int SyncedCount => _matcher.SyncedCount;

    /// <summary>Number of watchers, synced or not.</summary>
    public int WatcherCount => _matcher.Count;

    /// <summary>Pushes the changes of an applied batch.</summary>
    public void Applied(IWatchHistory root, IReadOnlyList<KeyVersion> changes)
    {
        ArgumentNullException.ThrowIfNull(root);
        ArgumentNullException.ThrowIfNull(changes);
        if (changes.Count > 0 && changes[0].ModRevision <= Revision)
        {
            throw new InvalidOperationException($"change at {changes[0].Revision} after everything up to {Revision} was pushed");
        }

        _root = root;
        _matcher.Match(changes, root, _push, _left);
        AnswerProgress();
    }

    /// <summary>Makes every stream continue reading from its own revision, as the history was replaced.</summary>
    public void Replaced(IWatchHistory root)
    {
        ArgumentNullException.ThrowIfNull(root);
        var pushed = Revision;
        foreach (var stream in _matcher.LeaveAll())
        {
            _left(stream, pushed);
        }

        _root = root;
        AnswerProgress();
    }

    /// <summary>See <see cref="WatchHubCommand.Join"/>.</summary>
    /// <returns>Whether the stream was unknown until now.</returns>
    public bool Join(TStream stream, IReadOnlyList<WatchCursor> cursors)
    {
        var isNew = _matcher.Join(stream, cursors);
        _tell(stream, new WatchStreamCommand.Joined(cursors, _root));
        return isNew;
    }

    /// <summary>See <see cref="WatchHubCommand.Leave"/>.</summary>
    public void Leave(IReadOnlyList<WatchCursor> cursors) => _matcher.Leave(cursors);

    /// <summary>See <see cref="WatchHubCommand.Remove"/>.</summary>
    public void Remove(WatchCursor cursor) => _matcher.Remove(cursor);

    /// <summary>Removes a stream with its watchers.</summary>
    public void RemoveStream(TStream stream)
    {
        _matcher.RemoveStream(stream);
        _asking.RemoveAll(asking => ReferenceEquals(asking.Stream, stream));
    }

    /// <summary>See <see cref="WatchHubCommand.AskProgress"/>.</summary>
    public void AskProgress(TStream stream, WatchHubCommand.AskProgress ask)
    {
        ArgumentNullException.ThrowIfNull(ask);
        if (ask.AtLeast <= Revision)
        {
            _tell(stream, new WatchStreamCommand.ProgressAt(Revision, ask.Periodic));
        }
        else
        {
            _asking.Add((stream, ask));
        }
    }

    private void AnswerProgress()
    {
        if (_asking.Count == 0)
        {
            return;
        }

        var asking = _asking.ToArray();
        _asking.Clear();
        foreach (var (stream, ask) in asking)
        {
            AskProgress(stream, ask);
        }
    }
}
