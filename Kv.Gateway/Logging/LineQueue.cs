using System.Buffers;

namespace Kv.Gateway.Logging;

/// <summary>Buffers lines for a possibly slow output. Callers append under a short lock, and one thread writes all pending lines.</summary>
internal sealed class LineQueue : IDisposable
{
    private readonly Lock _gate = new();
    private readonly int _limitBytes;
    private readonly Action<ReadOnlyMemory<byte>> _write;
    private readonly Thread _writer;
    private readonly ManualResetEventSlim _work = new(false), _idle = new(true);
    private ArrayBufferWriter<byte> _pending = new(16 * 1024), _writing = new(16 * 1024);
    private TaskCompletionSource? _room;
    private bool _stopping;

    /// <summary>Starts the thread.</summary>
    /// <param name="name">Name of the thread.</param>
    /// <param name="limitBytes">Pending bytes at which the queue is full.</param>
    /// <param name="write">Writes one or more whole lines. Only the queue's thread calls it.</param>
    public LineQueue(string name, int limitBytes, Action<ReadOnlyMemory<byte>> write)
    {
        (_limitBytes, _write) = (limitBytes, write);
        _writer = new Thread(WriteOut) { IsBackground = true, Name = name };
        _writer.Start();
    }

    /// <summary>Adds a line, which ends in a line feed. After <see cref="Dispose"/> it is lost.</summary>
    /// <returns>Null when the line was queued; otherwise a task that completes when the caller should try again.</returns>
    public Task? Add(ReadOnlySpan<byte> line)
    {
        lock (_gate)
        {
            if (_stopping)
            {
                return null;
            }

            if (_pending.WrittenCount >= _limitBytes)
            {
                return (_room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            _pending.Write(line);
            _idle.Reset();
            _work.Set();
            return null;
        }
    }

    /// <summary>Returns when everything added so far has been written.</summary>
    public void Flush() => _idle.Wait();

    /// <summary>Writes the pending lines and stops the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopping = true;
            _work.Set();
        }

        _writer.Join();
    }

    private void WriteOut()
    {
        while (true)
        {
            _work.Wait();
            TaskCompletionSource? room;
            bool stopping;
            lock (_gate)
            {
                (_pending, _writing) = (_writing, _pending);
                (room, _room) = (_room, null);
                stopping = _stopping;
                _work.Reset();
            }

            room?.SetResult();
            if (_writing.WrittenCount > 0)
            {
                _write(_writing.WrittenMemory);
                _writing.ResetWrittenCount();
            }

            lock (_gate)
            {
                if (_pending.WrittenCount > 0)
                {
                    _work.Set();
                    continue;
                }

                _idle.Set();
                if (stopping)
                {
                    return;
                }
            }
        }
    }
}
