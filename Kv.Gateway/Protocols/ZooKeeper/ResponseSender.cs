using System.Net;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Kv.Gateway.Auth;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Sends to a ZooKeeper client over its Kestrel connection. <see cref="ZooKeeperServer"/> reads the requests.</summary>
internal sealed class ResponseSender(ConnectionContext transport, ResponseMemory memory) : IClientSocket, IThreadPoolWorkItem
{
    /// <summary>A large reply is written in parts, so that Kestrel does not hold a second copy of it.</summary>
    private const int PartBytes = 64 * 1024;

    private readonly ClientMemory _own = ClientMemory.Of(transport, memory, TimeProvider.System);
    private volatile bool _isAborted;

    public FrameMemory Frames { get; } = new(ClientMemory.Of(transport, memory, TimeProvider.System), TimeProvider.System);

    /// <inheritdoc/>
    public IPEndPoint? Remote { get; } = transport.RemoteEndPoint is IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped
        ? new IPEndPoint(mapped.Address.MapToIPv4(), mapped.Port)
        : transport.RemoteEndPoint as IPEndPoint;

    /// <inheritdoc/>
    public string? CertificateSubject { get; } =
        transport.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } certificate ? SubjectName.Format(certificate.SubjectName) : null;

    /// <inheritdoc/>
    public string? CertificateName { get; } = Credentials.OfCertificate(transport.Features).CertificateName;

    /// <inheritdoc/>
    public ClientAccount? Account { get; } = transport.Features.Get<ClientAccount>();

    /// <inheritdoc/>
    public bool IsMemoryShort => memory.IsFull;

    /// <summary>Whether an exception of the transport means that the connection has ended.</summary>
    public static bool IsDisconnect(Exception failure) => failure is IOException or OperationCanceledException or ObjectDisposedException;

    /// <inheritdoc/>
    public void Hold(long bytes) => Frames.Hold(bytes);

    /// <inheritdoc/>
    public async ValueTask SendAsync(ReadOnlyMemory<byte> frames)
    {
        try
        {
            for (var at = 0; at < frames.Length && !_isAborted && !_own.IsEvicted; at += PartBytes)
            {
                var flushed = await transport.Transport.Output.WriteAsync(frames.Slice(at, Math.Min(PartBytes, frames.Length - at))).ConfigureAwait(false);
                if (flushed.IsCompleted)
                {
                    Abort();
                }
            }
        }
        catch (Exception failure) when (IsDisconnect(failure))
        {
            Abort();
        }
    }

    /// <inheritdoc/>
    public void Abort()
    {
        if (!Interlocked.Exchange(ref _isAborted, true))
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);      // Kestrel may run the pending read's continuation inside Abort
        }
    }

    /// <inheritdoc/>
    public void Execute() => transport.Abort();
}
