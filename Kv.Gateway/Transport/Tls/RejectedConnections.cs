using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls;

/// <summary>Logs refused connections: a burst of them, then one a second, so that thousands do not fill the disk.</summary>
/// <remarks>Wrong and missing certificates are counted apart: the line that says what is wrong is not lost among those who send rubbish.</remarks>
/// <param name="log">Writes the line: address of the other side, reason, host that it asked for, certificate if it showed one, and how many were left out before.</param>
/// <param name="clock">For the seconds.</param>
internal sealed class RejectedConnections(Action<string, string, string, X509Certificate2?, long> log, TimeProvider clock)
{
    private readonly LogRateLimiter _certificates = new(clock);
    private readonly LogRateLimiter _others = new(clock);

    /// <summary>Logs a connection that is refused because it speaks something else, or stops.</summary>
    /// <param name="remote">Address and port of the other side.</param>
    /// <param name="why">What is wrong with it.</param>
    public void Log(string remote, string why) => Log(_others, remote, why, "", null);

    /// <summary>Logs a connection that is refused for its certificate.</summary>
    /// <param name="remote">Address and port of the other side.</param>
    /// <param name="why">What is wrong with the certificate.</param>
    /// <param name="serverName">The host that it asked for in the handshake; empty without.</param>
    /// <param name="certificate">The certificate that it showed; null without.</param>
    public void LogCertificate(string remote, string why, string serverName, X509Certificate2? certificate) => Log(_certificates, remote, why, serverName, certificate);

    private void Log(LogRateLimiter limiter, string remote, string why, string serverName, X509Certificate2? certificate)
    {
        if (limiter.TryTake(out var unlogged))
        {
            log(remote, why, serverName, certificate, unlogged);
        }
    }
}
