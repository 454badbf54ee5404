using System.Buffers;
using System.IO.Pipelines;

namespace Kv.Gateway.Http2;

/// <content>Writes frames and queued data to the network, one flush at a time, on the calling thread or the thread pool.</content>
internal sealed partial class Http2Output : IThreadPoolWorkItem
{
    /// <summary>Maximum bytes of queued data in one write.</summary>
    private const int TurnBytes = 128 * 1024;

    private TaskCompletionSource? _sent;                       // completed when the current flush has finished
    private bool _isSending;
    private bool _hasLongOutput;                               // the last write reached TurnBytes
    private bool _isFlushQueued;                               // on the thread pool

    /// <summary>
    /// Flushes the ready frames now, or leaves that to the connection's reader or a queued work item, so that many responses share one write.
    /// </summary>
    /// <remarks>
    /// The reader flushes after it has processed all input. Thread-pool threads often complete many requests in a row, so when several requests are open, the
    /// flush is queued as a work item after them. Many responses then need only one system call.
    /// </remarks>
    public void FlushSoon()
    {
        if (ReadingThread == Environment.CurrentManagedThreadId)
        {
            return;
        }

        if (Volatile.Read(ref _requests) <= 1)
        {
            Flush();
        }
        else if (Thread.CurrentThread.IsThreadPoolThread)
        {
            QueueFlush();
        }
        else if (limits.TryQueueHere?.Invoke(this) != true)    // if several flushes are queued, the first sends everything
        {
            Flush();
        }
    }

    /// <summary>Flushes on the thread pool, after the calling thread's present work.</summary>
    public void QueueFlush()
    {
        if (!Interlocked.Exchange(ref _isFlushQueued, true))
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
        }
    }

    /// <inheritdoc/>
    public void Execute()
    {
        Volatile.Write(ref _isFlushQueued, false);
        Flush();
    }

    /// <summary>Sends the ready output, unless a flush is already running.</summary>
    public void Flush()
    {
        lock (_gate)
        {
            if (_isSending || (_frames.Length == 0 && _sendQueue.Count == 0))
            {
                return;
            }

            _isSending = true;
        }

        _ = FlushAsync();
    }

    /// <summary>Completes when the running flush has finished or failed.</summary>
    public Task SentAsync()
    {
        lock (_gate)
        {
            return _isSending ? (_sent ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    private async Task FlushAsync()
    {
        try
        {
            while (TakeOutput())
            {
                var flushing = output.FlushAsync();
                var flushed = flushing.IsCompleted ? flushing.Result : await WaitForSocketAsync(flushing).ConfigureAwait(false);
                if (flushed.IsCompleted)
                {
                    Disconnect();
                }

                CompleteDrained();
                if (_hasLongOutput && Thread.CurrentThread.IsThreadPoolThread && limits.IsServerBusy())
                {
                    Thread.Yield();                            // returns at once if no other thread waits for this processor
                }

                if (_hasLongOutput && (!Thread.CurrentThread.IsThreadPoolThread || ThreadPool.PendingWorkItemCount > 0))
                {
                    await Task.Yield();                        // lets other connections run, and returns an actor's thread to its actors
                }
            }
        }
        catch (Exception failure)
        {
            Disconnect();
            TakeOutput();
            CompleteDrained();
            failed(failure);                                   // a frame may be incomplete, and the client would wait for its rest
        }
    }

    /// <summary>Counts the buffers of a full socket while it blocks.</summary>
    private async ValueTask<FlushResult> WaitForSocketAsync(ValueTask<FlushResult> flushing)
    {
        memory.Hold(TurnBytes);
        try
        {
            return await flushing.ConfigureAwait(false);
        }
        finally
        {
            memory.Hold(-TurnBytes);
        }
    }

    /// <summary>Copies the sendable data to the output. Returns false and ends the flush when there is none.</summary>
    private bool TakeOutput()
    {
        TaskCompletionSource? sent;
        lock (_gate)
        {
            if (!_isDisconnected && (_frames.Length > 0 || HasTurn()))
            {
                output.Write(_frames.Ready);
                _frames.Clear();
                var left = TurnBytes;
                while (left > 0 && HasTurn())
                {
                    left -= TakeTurn(_sendQueue.First!.Value);
                }

                _hasLongOutput = left <= 0;
                return true;
            }

            _isSending = false;
            (sent, _sent) = (_sent, null);
        }

        sent?.TrySetResult();
        return false;
    }

    /// <summary>Whether a stream has data to send, and the connection's window is open.</summary>
    private bool HasTurn()
    {
        while (_sendQueue.First is { } first && (first.Value.Waiting!.Length == 0 || first.Value.SendWindow <= 0))
        {
            EndTurn(first.Value);
        }

        return _sendQueue.Count > 0 && _sendWindow > 0;
    }

    /// <summary>Hands one frame of a stream's waiting data to the output.</summary>
    private int TakeTurn(Http2Stream stream)
    {
        EndTurn(stream);
        var waiting = stream.Waiting!;
        var bytes = (int)Math.Min(Math.Min(waiting.Length, FrameHead.MaxPayload), Math.Min(stream.SendWindow, _sendWindow));
        Span<byte> head = stackalloc byte[FrameHead.Bytes];
        new FrameHead(bytes, FrameType.Data, FrameFlags.None, stream.Id).Write(head);
        output.Write(head);
        _hasSent = true;
        waiting.MoveTo(output, bytes);
        Probe.Sent(bytes);
        Count(stream);
        memory.Take(bytes);
        _sendWindow -= bytes;
        stream.SendWindow -= bytes;
        if (waiting.Length <= WaitingHighWaterBytes && stream.Drained is { } drained)
        {
            stream.Drained = null;
            _drained.Add(drained);
        }

        if (waiting.Length > 0)
        {
            Queue(stream);
        }
        else if (stream.LastBlock is { } trailers)
        {
            WriteLast(stream, trailers);
        }

        return bytes;
    }

    /// <summary>Resumes the services whose queued data has been sent or discarded.</summary>
    private void CompleteDrained()
    {
        if (_drained.Count == 0)
        {
            return;
        }

        TaskCompletionSource[] drained;
        lock (_gate)
        {
            drained = [.. _drained];
            _drained.Clear();
        }

        foreach (var writer in drained)
        {
            writer.TrySetResult();
        }
    }
}
