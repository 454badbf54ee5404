using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Auth;

/// <summary>Logs the failed logins of all protocols in one format and under one rate limit. Thread-safe.</summary>
internal sealed class FailedLogins(ILogger log, TimeProvider clock)
{
    private readonly LogRateLimiter _limiter = new(clock);

    /// <param name="peer">The client's address as gRPC writes it, such as <c>ipv4:10.0.0.7:41234</c>.</param>
    public void Add(string user, string error, string peer)
    {
        if (_limiter.TryTake(out var unlogged))
        {
            log.LoginRefused(user, error, peer, unlogged);
        }
    }

    /// <param name="remote">Null on a Unix socket.</param>
    public void Add(string user, string error, IPEndPoint? remote) => Add(user, error, remote switch
    {
        null => "unix:",
        { AddressFamily: AddressFamily.InterNetworkV6 } => $"ipv6:{remote}",
        _ => $"ipv4:{remote}",
    });
}
