using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Serves one port with TLS and without, as etcd does for <c>--listen-client-urls http://HOST:PORT,https://HOST:PORT</c>.</summary>
internal static class TlsSniffer
{
    /// <summary>The first byte of a TLS handshake. No plain-text request starts with it.</summary>
    private const byte Handshake = 22;

    /// <summary>Returns connection middleware that peeks at the first byte.</summary>
    /// <param name="secure">Serves connections with TLS.</param>
    /// <param name="plain">Serves the others.</param>
    /// <param name="clock">Measures <see cref="ProtocolSniffer.FirstBytesTimeout"/>.</param>
    public static ConnectionDelegate Use(ConnectionDelegate secure, ConnectionDelegate plain, TimeProvider clock) => async connection =>
    {
        bool isSecure;
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using (var timeout = new CancellationTokenSource(ProtocolSniffer.FirstBytesTimeout, clock))
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping))
        {
            try
            {
                var first = await connection.Transport.Input.ReadAsync(either.Token).ConfigureAwait(false);
                isSecure = !first.Buffer.IsEmpty && first.Buffer.FirstSpan[0] == Handshake;
                connection.Transport.Input.AdvanceTo(first.Buffer.Start);
            }
            catch (Exception gone) when (gone is OperationCanceledException or IOException)
            {
                return;                                        // the client sent nothing, or disconnected
            }
        }

        await (isSecure ? secure : plain)(connection).ConfigureAwait(false);
    };
}
