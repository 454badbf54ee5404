using System.Buffers.Binary;
using System.Threading.Tasks.Sources;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>The write-ahead log for many callers: all queued records are written and synced at once.</summary>
/// <remarks>
/// <code>
///  caller      appends its payload to the queue, gets a ValueTask
///  writer      swaps the two buffers, completes headers and chain, writes, syncs, completes the ValueTasks
///  meanwhile   the next callers fill the other buffer
/// </code>
/// A failed write or sync is final: the observer is notified, all queued and later appends fail with <see cref="LogFailedException"/>, and nothing is retried.
/// The log's two threads are here and in <see cref="WalHousekeeper"/>.
/// </remarks>
public sealed class WalWriter : IDisposable
{
    private const int KeptBufferBytes = 4 << 20, SmallBufferBytes = 1 << 20;
    private const int KeptWaiters = 1024;
    private readonly WalLog _log;
    private readonly WalOptions _options;
    private readonly IWalObserver? _observer;
    private readonly object _gate = new();           // a monitor: callers wait on it
    private readonly AutoResetEvent _work = new(initialState: false);   // the writer waits on it
    private readonly Thread? _writer;                // null if the executor runs the writes in steps
    private readonly WalHousekeeper _housekeeper;
    private readonly Stack<Waiter> _free = new();
    private byte[] _filling = GC.AllocateUninitializedArray<byte>(64 << 10);
    private byte[] _writing = GC.AllocateUninitializedArray<byte>(64 << 10);
    private int _filled;
    private List<Waiter> _waiting = new(64);
    private List<Waiter> _committing = new(64);
    private WalPosition[] _positions = new WalPosition[64];
    private bool _busy;                              // a thread is inside Commit; only that thread touches _writing and _committing
    private bool _writerWaits;                       // the thread that clears it wakes the writer, after releasing the lock that the writer needs next
    private bool _stepAsked;
    private int _blockedCallers;
    private int _committer;                          // managed id of that thread
    private bool _stopping;
    private bool _disposed;
    private Exception? _failure;

    private WalWriter(IDisk disk, WalLog log, WalOptions options, IWalObserver? observer)
    {
        _log = log;
        _options = options;
        _observer = observer;
        var end = new SyncedEndRecorder(disk, log, observer);
        end.Update();                                // a new log reserves the file's block while there is room
        _housekeeper = new WalHousekeeper(log, end, options.PrepareAhead, observer, options.Executor);
        if (options.Executor.HasThreads)
        {
            _writer = new Thread(Run) { IsBackground = true, Name = "kv-wal" };
            _writer.Start();
        }

        _housekeeper.Wake(_log.NeededFrom);
    }

    /// <summary>The findings of opening the log, for the host's log lines.</summary>
    public WalRecovery Recovery => _log.Recovery;

    /// <summary>Identity of the log, the same in all its segments.</summary>
    public Guid LogId => _log.LogId;

    /// <summary>The failure that stopped the log; null if none.</summary>
    public Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>Sequence of the oldest segment.</summary>
    public long FirstSequence => _log.FirstSequence;

    /// <summary>Position of the next record; everything before it is durable.</summary>
    public WalPosition Next => _log.Next;

    /// <summary>The size of the log's next file.</summary>
    internal long SegmentBytes => _options.SegmentBytes;

    /// <summary>Opens or creates the log in <paramref name="directory"/>; verifies every record and passes it to the visitor.</summary>
    /// <param name="directory">Created if missing; locked while the log is open.</param>
    /// <param name="options">Options of the log.</param>
    /// <param name="visit">Sees every record in order, before this returns.</param>
    /// <param name="observer">Is notified of commits, rolls and failures.</param>
    /// <exception cref="StorageException">Locked, foreign, damaged or full: the message names file and offset.</exception>
    public static WalWriter Open(IDisk disk, string directory, WalOptions options, WalVisitor? visit = null, IWalObserver? observer = null) =>
        new(disk, WalLog.Open(disk, directory, options, visit, observer), options, observer);

    /// <summary>Appends one record. Records are durable in the order of the calls.</summary>
    /// <param name="type">1..127.</param>
    /// <param name="payload">Copied before the call returns.</param>
    /// <returns>Completes once the record is durable; await it once. Fails with <see cref="LogFailedException"/>.</returns>
    /// <remarks>Waits inside the call while more than <see cref="WalOptions.MaxQueuedBytes"/> are queued. Allocates nothing in the steady state.</remarks>
    public ValueTask<WalPosition> AppendAsync(byte type, ReadOnlySpan<byte> payload) => AppendAsync(type, payload, onDurable: null);

    /// <inheritdoc cref="AppendAsync(byte, ReadOnlySpan{byte})"/>
    /// <param name="onDurable">
    /// Called once the record is durable, in log order and before the append completes. Code that awaits the append has no such order, because its caller may
    /// be slower than the disk. It must not wait; an exception fails the log.
    /// </param>
    internal ValueTask<WalPosition> AppendAsync(byte type, ReadOnlySpan<byte> payload, Action<WalPosition>? onDurable)
    {
        ArgumentOutOfRangeException.ThrowIfZero(type);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(type, WalRecord.MaxCallerType);
        if (payload.Length > _options.MaxRecordBytes)
        {
            throw new ArgumentException($"a record of {payload.Length} bytes is over the log's limit of {_options.MaxRecordBytes}");
        }

        return Enqueue(type, payload, onDurable);
    }

    /// <inheritdoc cref="WalLog.EndSegment"/>
    internal void EndSegment(long sequence) => _log.EndSegment(sequence);

    /// <summary>Removes all segments below <paramref name="sequence"/>: recorded durably first, then removed in the background.</summary>
    /// <remarks>
    /// The caller must first make any data that it needs from them durable elsewhere, or in later segments. The current segment always stays.
    /// </remarks>
    public async ValueTask RemoveBelowAsync(long sequence)
    {
        sequence = Math.Min(sequence, _log.Next.Sequence);
        if (sequence <= _log.FirstSequence)
        {
            return;
        }

        var payload = new byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(payload, sequence);
        await Enqueue(WalRecord.RemovalType, payload, onDurable: null).ConfigureAwait(false);
        _housekeeper.Wake(sequence);
    }

    /// <summary>Creates a reader from a record up to the current durable end.</summary>
    public WalReader Read(in WalPosition from) => _log.Read(from);

    /// <summary>Creates a reader from the oldest record up to the current durable end.</summary>
    /// <exception cref="FileNotFoundException">The oldest segment was just removed.</exception>
    public WalReader ReadAll() => _log.ReadAll();

    /// <summary>Writes the queue, records the log's end, stops the threads and releases the lock.</summary>
    /// <exception cref="InvalidOperationException">Called from a completion on the writer's own thread, which cannot wait for itself.</exception>
    public void Dispose()
    {
        if (_writer is not null && Thread.CurrentThread == _writer)
        {
            throw new InvalidOperationException("the log's writer thread cannot close the log");
        }

        bool wakesWriter;
        lock (_gate)
        {
            if (_disposed)
            {
                return;
            }

            _disposed = _stopping = true;
            (wakesWriter, _writerWaits) = (_writerWaits, false);
            Monitor.PulseAll(_gate);
        }

        WakeWriter(wakesWriter);
        if (_writer is null)
        {
            Step();
        }
        else
        {
            _writer.Join();
        }

        _work.Dispose();
        _housekeeper.Dispose();
        _log.Dispose();
    }

    private ValueTask<WalPosition> Enqueue(byte type, ReadOnlySpan<byte> payload, Action<WalPosition>? onDurable)
    {
        var size = WalRecord.Size(payload.Length);
        Waiter waiter;
        bool inline;
        var wakesWriter = false;
        lock (_gate)
        {
            while (_failure is null && !_stopping && _filled > 0 && _filled + (long)size > _options.MaxQueuedBytes
                && _committer != Environment.CurrentManagedThreadId)   // an inline completion must not wait for its own thread
            {
                _blockedCallers++;
                Monitor.Wait(_gate);
                _blockedCallers--;
            }

            ThrowIfClosed();
            if (_filled + size > _filling.Length)
            {
                Grow(_filled + size);
            }

            var record = _filling.AsSpan(_filled, size);
            WalLog.Place(record, payload.Length, type);
            payload.CopyTo(record[WalRecord.HeaderBytes..]);
            _filled += size;
            waiter = _free.Count > 0 ? _free.Pop() : new Waiter(this, !_options.CompleteInline);
            waiter.OnDurable = onDurable;
            _waiting.Add(waiter);
            inline = _options.WriteInline && !_busy && _writer is not null && _filled <= _options.InlineBytes && _options.MayWait?.Invoke() != false;
            if (inline)
            {
                Take();
            }
            else if (_writer is null)
            {
                AskForStep();
            }
            else if (_writerWaits && !_busy)
            {
                (wakesWriter, _writerWaits) = (true, false);
            }
        }

        var task = waiter.Task;
        WakeWriter(wakesWriter);
        if (inline)
        {
            CommitTaken();
        }

        return task;
    }

    private void Run()
    {
        while (true)
        {
            bool waits;
            lock (_gate)
            {
                waits = _writerWaits = _busy || (_filled == 0 && !_stopping);
                if (!waits)
                {
                    if (_filled == 0 || _failure is not null)
                    {
                        return;
                    }

                    Take();
                }
            }

            if (waits)
            {
                _work.WaitOne();
            }
            else
            {
                CommitTaken();
            }
        }
    }

    private void AskForStep()
    {
        if (_stepAsked || _busy)
        {
            return;
        }

        _stepAsked = true;
        _options.Executor.Step("log", Step);
    }

    /// <summary>Executes one turn of the writer thread, for a log without threads.</summary>
    private void Step()
    {
        lock (_gate)
        {
            _stepAsked = false;
            if (_busy || _filled == 0 || _failure is not null)
            {
                return;
            }

            Take();
        }

        CommitTaken();
    }

    /// <summary>Takes the queued records to write. The caller holds the lock.</summary>
    private void Take()
    {
        _busy = true;
        _committer = Environment.CurrentManagedThreadId;
        (_filling, _writing) = (_writing, _filling);
        (_waiting, _committing) = (_committing, _waiting);
        _writingBytes = _filled;
        _filled = 0;
        if (_blockedCallers > 0)
        {
            Monitor.PulseAll(_gate);
        }
    }

    private int _writingBytes;

    private void CommitTaken()
    {
        var count = _committing.Count;
        if (_positions.Length < count)
        {
            _positions = new WalPosition[Math.Max(count, _positions.Length * 2)];
        }

        try
        {
            _observer?.WaitsForDisk(true);
            var wanted = _log.WantedSequence;
            _log.Commit(_writing.AsSpan(0, _writingBytes), _positions.AsSpan(0, count));
            _observer?.WaitsForDisk(false);
            if (_log.WantedSequence != wanted)
            {
                _housekeeper.Wake(0);
            }

            for (var i = 0; i < count; i++)
            {
                _committing[i].OnDurable?.Invoke(_positions[i]);
            }
        }
#pragma warning disable CA1031 // after any failure between the first write and the sync, the log's end cannot be trusted
        catch (Exception e)
#pragma warning restore CA1031
        {
            _observer?.WaitsForDisk(false);
            Fail(e);
            return;
        }

        // Complete the waiters before another thread may take the buffers, because an inline completion may append again.
        for (var i = 0; i < count; i++)
        {
            _committing[i].Succeed(_positions[i]);
        }

        _committing.Clear();
        var isMostlyUnused = _writing.Length > SmallBufferBytes && _writingBytes < _writing.Length / 16;
        if (_writing.Length > KeptBufferBytes || isMostlyUnused)
        {
            _writing = GC.AllocateUninitializedArray<byte>(64 << 10);
        }

        Release();
    }

    private void Release()
    {
        lock (_gate)
        {
            _busy = false;
            _committer = 0;
            if (_writer is null && _filled > 0 && !_disposed)
            {
                AskForStep();
            }

            if (!_writerWaits || (_filled == 0 && !_stopping))
            {
                return;
            }

            _writerWaits = false;
        }

        WakeWriter(true);
    }

    private void WakeWriter(bool waits)
    {
        if (waits)
        {
            _work.Set();
        }
    }

    private void Fail(Exception cause)
    {
        List<Waiter> queued;
        bool wakesWriter;
        lock (_gate)
        {
            _failure = cause;
            (wakesWriter, _writerWaits) = (_writerWaits, false);
            queued = _waiting;
            _waiting = [];
            _filled = 0;
            _busy = false;
            _stopping = true;
            Monitor.PulseAll(_gate);
        }

        WakeWriter(wakesWriter);
        _observer?.Failed(cause);
        var error = new LogFailedException(_log.Directory, cause);
        foreach (var waiter in _committing)
        {
            waiter.Fail(error);
        }

        foreach (var waiter in queued)
        {
            waiter.Fail(error);
        }

        _committing.Clear();
    }

    private void ThrowIfClosed()
    {
        if (_failure is not null)
        {
            throw new LogFailedException(_log.Directory, _failure);
        }

        ObjectDisposedException.ThrowIf(_stopping, this);
    }

    private void Grow(int atLeast)
    {
        var larger = LargeArrays.Allocate((int)Math.Min(Math.Max(atLeast, _filling.Length * 2L), Array.MaxLength));
        _filling.AsSpan(0, _filled).CopyTo(larger);
        _filling = larger;
    }

    private void Recycle(Waiter waiter)
    {
        lock (_gate)
        {
            if (_free.Count < KeptWaiters)
            {
                _free.Push(waiter);
            }
        }
    }

    private sealed class Waiter(WalWriter owner, bool asynchronously) : IValueTaskSource<WalPosition>
    {
        private ManualResetValueTaskSourceCore<WalPosition> _core = new() { RunContinuationsAsynchronously = asynchronously };

        public Action<WalPosition>? OnDurable { get; set; }

        public ValueTask<WalPosition> Task => new(this, _core.Version);

        public void Succeed(in WalPosition position) => _core.SetResult(position);

        public void Fail(Exception error) => _core.SetException(error);

        public WalPosition GetResult(short token)
        {
            try
            {
                return _core.GetResult(token);
            }
            finally
            {
                _core.Reset();
                owner.Recycle(this);
            }
        }

        public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _core.OnCompleted(continuation, state, token, flags);
    }
}
