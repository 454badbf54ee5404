using System.Net.Sockets;

namespace Kv.Client.Connections;

/// <summary>
/// Detects a server that uses TLS although its address says <c>http</c>, or does not although it says <c>https</c>. .NET reports neither case.
/// </summary>
internal static class SchemeProbe
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    /// <summary>A TLS 1.2 ClientHello with one cipher and no extensions. Any TLS server answers with a record: its own hello (22), or an alert (21).</summary>
    private static readonly byte[] _hello = [22, 3, 1, 0, 45, 1, 0, 0, 41, 3, 3, .. new byte[32], 0, 0, 2, 0xC0, 0x2F, 1, 0];

    /// <summary>The HTTP/2 connection preface without TLS, with empty settings. The server's first frame is its settings (type 4).</summary>
    private static readonly byte[] _preface = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0];

    /// <summary>Whether the server at an address would answer with the other scheme.</summary>
    public static async Task<bool> IsOtherSchemeAsync(Uri address, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(_patience);
        try
        {
            using var connection = new TcpClient();
            await connection.ConnectAsync(address.IdnHost, address.Port, deadline.Token).ConfigureAwait(false);
            var stream = connection.GetStream();
            var isHttp = address.Scheme == Uri.UriSchemeHttp;
            await stream.WriteAsync(isHttp ? _hello : _preface, deadline.Token).ConfigureAwait(false);
            var answer = new byte[4];
            var count = await stream.ReadAtLeastAsync(answer, answer.Length, throwOnEndOfStream: false, deadline.Token).ConfigureAwait(false);
            return count == answer.Length && (isHttp ? answer is [21 or 22, 3, ..] : answer is [0, .., 4]);
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException)
        {
            return false;                                        // inconclusive: keep the call's own failure
        }
    }
}
