using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Kv.Testing;

namespace Kv.Gateway.Tests.Tls;

/// <summary>An HTTPS server on loopback that answers one request for each call of <see cref="AnswerAsync"/>.</summary>
internal sealed class OneAnswerServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly SslStreamCertificateContext _certificate;

    public OneAnswerServer((string Cert, string Key) files)
    {
        _certificate = SslStreamCertificateContext.Create(Certificates.Load(files.Cert, files.Key), null, offline: true);
        _listener.Start();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>Accepts a connection and answers its request with <paramref name="body"/>.</summary>
    /// <returns>The first line of the request; null if the client refused the certificate.</returns>
    public async Task<string?> AnswerAsync(string body)
    {
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        using var client = await _listener.AcceptTcpClientAsync(patience.Token);
        await using var stream = new SslStream(client.GetStream());
        try
        {
            await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = _certificate }, patience.Token);
            using var request = new StreamReader(stream, leaveOpen: true);
            var first = await request.ReadLineAsync(patience.Token);
            for (var line = first; line is { Length: > 0 };)
            {
                line = await request.ReadLineAsync(patience.Token);
            }

            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}"), patience.Token);
            return first;
        }
        catch (Exception refused) when (refused is IOException or AuthenticationException)
        {
            return null;
        }
    }

    public void Dispose() => _listener.Dispose();
}
