using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>Reads an HTTP/1.1 connection ahead of Kestrel, which does not read while it serves a request.</summary>
/// <remarks>The sockets hardly read ahead by themselves. Behind a pipelined request, a watch or a lock call would not learn that its client has left.</remarks>
internal static class Http1ReadAhead
{
    /// <summary>The connection middleware.</summary>
    /// <param name="next">Serves HTTP/1.1.</param>
    /// <param name="maxBytes">Reading pauses while Kestrel has not examined so many bytes.</param>
    public static ConnectionDelegate Use(ConnectionDelegate next, long maxBytes)
    {
        var options = new PipeOptions(
            readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline,
            pauseWriterThreshold: maxBytes, resumeWriterThreshold: maxBytes / 2, useSynchronizationContext: false);
        return connection => ServeAsync(connection, next, new Pipe(options));
    }

    private static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next, Pipe ahead)
    {
        var transport = connection.Transport;
        connection.Transport = new DuplexPipe(ahead.Reader, transport.Output);
        var copying = CopyAsync(transport.Input, ahead.Writer);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = transport;
            await ahead.Reader.CompleteAsync().ConfigureAwait(false);
            transport.Input.CancelPendingRead();
            await copying.ConfigureAwait(false);
        }
    }

    /// <summary>Unlike <see cref="PipeReader.CopyToAsync(PipeWriter, CancellationToken)"/>, this ends without an exception when a read is cancelled.</summary>
    private static async Task CopyAsync(PipeReader source, PipeWriter destination)
    {
        Exception? lost = null;
        try
        {
            var isOver = false;
            while (!isOver)
            {
                var read = await source.ReadAsync().ConfigureAwait(false);
                foreach (var segment in read.Buffer)
                {
                    destination.Write(segment.Span);
                }

                source.AdvanceTo(read.Buffer.End);
                var flushed = await destination.FlushAsync().ConfigureAwait(false);
                isOver = read.IsCompleted || read.IsCanceled || flushed.IsCompleted;
            }
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            lost = failure;                                    // Kestrel gets it from its next read
        }
        finally
        {
            await destination.CompleteAsync(lost).ConfigureAwait(false);
        }
    }
}
