using System.Buffers;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Serves HTTP/2 and HTTP/1.1 on one port, with or without TLS, as etcd does.</summary>
/// <remarks>
/// It peeks at a connection's first bytes for the HTTP/2 client preface (RFC 9113, section 3.4). Without the preface, Kestrel serves HTTP/1.1.
/// A connection that has sent nothing is closed after <see cref="FirstBytesTimeout"/>, or at once when the server stops.
/// </remarks>
internal static class ProtocolSniffer
{
    /// <summary>The time that a connection may take to send its first bytes.</summary>
    public static readonly TimeSpan FirstBytesTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The middleware.</summary>
    /// <param name="next">Serves HTTP/1.1.</param>
    /// <param name="http2">Serves HTTP/2.</param>
    /// <param name="clock">Measures the timeout.</param>
    public static ConnectionDelegate Use(ConnectionDelegate next, ConnectionDelegate http2, TimeProvider clock) => async connection =>
    {
        bool isHttp2;
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using (var timeout = new CancellationTokenSource(FirstBytesTimeout, clock))
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping))
        {
            try
            {
                isHttp2 = await StartsWithPrefaceAsync(connection, either.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested)
            {
                return;                                        // there is no request to finish
            }
            catch (OperationCanceledException)
            {
                connection.Abort(new ConnectionAbortedException($"nothing was sent for {FirstBytesTimeout.TotalSeconds:0} s"));
                return;
            }
            catch (IOException)
            {
                return;                                        // the client disconnected before it sent anything
            }
        }

        await (isHttp2 ? http2(connection) : next(connection)).ConfigureAwait(false);
    };

    private static async ValueTask<bool> StartsWithPrefaceAsync(ConnectionContext connection, CancellationToken cancel)
    {
        while (true)
        {
            var read = await connection.Transport.Input.ReadAsync(cancel).ConfigureAwait(false);
            var verdict = Compare(read.Buffer);
            if (verdict is not null || read.IsCompleted)
            {
                connection.Transport.Input.AdvanceTo(read.Buffer.Start);
                return verdict == true;
            }

            connection.Transport.Input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>Null while there are too few bytes to tell.</summary>
    private static bool? Compare(ReadOnlySequence<byte> buffer)
    {
        Span<byte> first = stackalloc byte[24];
        var length = (int)Math.Min(buffer.Length, Http2Connection.Preface.Length);
        buffer.Slice(0, length).CopyTo(first);
        if (!first[..length].SequenceEqual(Http2Connection.Preface[..length]))
        {
            return false;
        }

        return length == Http2Connection.Preface.Length ? true : null;
    }
}
