using System.Globalization;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Creates the temporary files from which snapshots are sent to clients, and deletes them afterwards.</summary>
/// <remarks>
/// A file has the buckets of a checkpoint (<see cref="EtcdSchema"/>), except this service's own bucket. It is written next to the checkpoints, so that
/// no other disk is needed, has a sequentially numbered name, and is deleted when its stream is closed. A file left by a crash has the
/// extension of an interrupted checkpoint, so the next start deletes it.
/// The log needs the same disk, and a client may read arbitrarily slowly, so a file is not written if it would leave too little space.
/// </remarks>
internal sealed class TemporarySnapshots(IDisk disk, string directory, BackgroundExecutor executor)
{
    /// <summary>The number of files that are written at a time. Further callers wait.</summary>
    internal const int MaxWrites = 2;

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = [];
    private readonly List<TemporaryFile> _unfinished = [];
    private int _writes;
    private long _number;

    /// <summary>Waits for the caller's turn, writes a state and opens the file. The file is deleted when the stream is closed.</summary>
    /// <param name="root">Returns the state.</param>
    /// <param name="cancel">Cancels the wait, but not the writing.</param>
    /// <exception cref="IOException">The disk is failing or full, or would be nearly full.</exception>
    public async Task<Stream> CreateAsync(Func<StoreRoot> root, CancellationToken cancel)
    {
        await EnterAsync(cancel).ConfigureAwait(false);
        try
        {
            return await executor.Run<Stream>("snapshot", () => Write(root()), cancel).ConfigureAwait(false);
        }
        finally
        {
            Leave();
        }
    }

    private async Task EnterAsync(CancellationToken cancel)
    {
        TaskCompletionSource turn;
        lock (_gate)
        {
            if (_writes < MaxWrites)
            {
                _writes++;
                return;
            }

            turn = executor.Promise();
            _waiting.Enqueue(turn);
        }

        await using var end = cancel.UnsafeRegister(static waiting => ((TaskCompletionSource)waiting!).TrySetCanceled(), turn).ConfigureAwait(false);
        await turn.Task.ConfigureAwait(false);
    }

    private void Leave()
    {
        while (TakeWaiting() is { } next)
        {
            if (next.TrySetResult())
            {
                return;                                        // this waiter gets the slot; the others have cancelled
            }
        }
    }

    private TaskCompletionSource? TakeWaiting()
    {
        lock (_gate)
        {
            if (_waiting.TryDequeue(out var next))
            {
                return next;
            }

            _writes--;
            return null;
        }
    }

    private TemporaryFile Write(StoreRoot root)
    {
        var stream = Open(root.Kv.Stats.SizeBytes);
        try
        {
            var writer = new BoltWriter(stream);
            EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), new BoltBucketSink(writer));
            writer.Finish();
            stream.Position = 0;
            return stream;
        }
        catch
        {
            stream.Dispose();
            throw;
        }
        finally
        {
            lock (_gate)
            {
                _unfinished.Remove(stream);
            }
        }
    }

    /// <summary>Creates a file if the disk has room for it and for the unwritten parts of the other files.</summary>
    private TemporaryFile Open(long bytes)
    {
        lock (_gate)
        {
            LogReserve.Check(disk, directory, bytes, _unfinished.Sum(static other => other.MissingBytes));
            _number++;
            var path = string.Create(CultureInfo.InvariantCulture, $"{directory}/stream-{_number:x16}.db.tmp");
            var file = disk.Open(path, DiskOpen.Create);
            var stream = new TemporaryFile(disk, file, bytes);
            _unfinished.Add(stream);
            return stream;
        }
    }

    private sealed class TemporaryFile(IDisk disk, IDiskFile file, long bytes) : DiskStream(file)
    {
        private readonly IDiskFile _opened = file;
        private bool _closed;

        /// <summary>The approximate number of bytes that have yet to be written.</summary>
        public long MissingBytes => Math.Max(0, bytes - _opened.Length);

        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            if (!disposing || _closed)
            {
                return;
            }

            _closed = true;
            _opened.Dispose();
            disk.Delete(_opened.Path);
        }
    }
}
