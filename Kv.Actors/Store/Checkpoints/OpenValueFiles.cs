using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>Tracks the files that values are read from, so that a full disk gets the space of deleted ones back. Thread-safe.</summary>
/// <remarks>
/// The garbage collector closes a file once no state refers to it. One collection may be too early, because a hash or a read can still hold an old state, and
/// an idle member would start no other. So collections are repeated, at growing intervals, until the unused files are closed.
/// </remarks>
/// <param name="collect">Starts a full garbage collection.</param>
internal sealed class OpenValueFiles(Action collect)
{
    private const long WorthCollecting = 1 << 20;

    /// <summary>The longest time until <see cref="Closed"/> completes. etcdctl waits 5 s for a defragmentation.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly List<OpenFile> _used = [];
    private readonly List<OpenFile> _unused = [];
    private readonly ConditionalWeakTable<IDiskFile, object?> _handles = [];
    private volatile bool _hasUnused;
    private TaskCompletionSource? _closed;
    private TimeSpan _waited;
    private TimeSpan _nextCollection;

    /// <summary>Completes when the unused files are closed, or after a few seconds.</summary>
    public Task Closed => Volatile.Read(ref _closed)?.Task ?? Task.CompletedTask;

    /// <summary>Records a file that was opened, and returns it.</summary>
    public T Add<T>(T file, long bytes)
        where T : ValueFile
    {
        lock (_gate)
        {
            _used.Add(new OpenFile(new WeakReference(file), Path.GetFileName(file.Path), bytes));
        }

        return file;
    }

    /// <summary>Records a handle for <see cref="CloseAll"/> without keeping it alive, and returns it.</summary>
    public IDiskFile Track(IDiskFile handle)
    {
        _handles.Add(handle, null);
        return handle;
    }

    /// <summary>Closes the files although states may still refer to them. Their values can then no longer be read.</summary>
    public void CloseAll()
    {
        foreach (var (handle, _) in _handles)
        {
            handle.Dispose();
        }
    }

    /// <summary>Records a checkpoint. Its state reads only from its segments, so all other files are unused.</summary>
    /// <param name="segments">The names of its segments.</param>
    /// <param name="isShort">Whether the disk is nearly full. Otherwise closing the files is not worth further collections.</param>
    public void Saved(IReadOnlySet<string> segments, bool isShort)
    {
        lock (_gate)
        {
            var unused = _used.FindAll(file => !segments.Contains(file.Name));
            _used.RemoveAll(file => !segments.Contains(file.Name));
            var bytes = unused.DistinctBy(static file => file.Name).Sum(static file => file.Bytes);
            if (!isShort || bytes < WorthCollecting)
            {
                return;
            }

            _unused.AddRange(unused);
            _closed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waited = _nextCollection = TimeSpan.Zero;
            _hasUnused = true;
        }
    }

    /// <summary>Records the passing of time, and starts a collection if one is due.</summary>
    public void Passed(TimeSpan time)
    {
        if (!_hasUnused)
        {
            return;
        }

        var isDue = AdvanceTime(time);
        if (isDue)
        {
            collect();
        }
    }

    /// <returns>Whether a collection is due.</returns>
    private bool AdvanceTime(TimeSpan passed)
    {
        lock (_gate)
        {
            _unused.RemoveAll(static file => !file.Reference.IsAlive);
            _hasUnused = _unused.Count > 0;
            _waited += passed;
            if (!_hasUnused || _waited >= _patience)
            {
                _closed?.SetResult();
                _closed = null;
            }

            if (!_hasUnused || _waited < _nextCollection)
            {
                return false;
            }

            _nextCollection = 2 * _waited;
            return true;
        }
    }

    private sealed record OpenFile(WeakReference Reference, string Name, long Bytes);
}
