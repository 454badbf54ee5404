using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Peers;

/// <summary>Logs and counts the connections that are closed for a checksum mismatch. Thread-safe.</summary>
/// <remarks>The log has a rate limit, because anyone who reaches the peer port can send a wrong checksum.</remarks>
/// <param name="log">Gets one line for each connection.</param>
/// <param name="counter">Counts them; null in a process without metrics.</param>
/// <param name="clock">The clock for the rate limit.</param>
internal sealed class ChecksumMismatches(ILogger log, Counter? counter, TimeProvider clock)
{
    private readonly LogRateLimiter _limiter = new(clock);

    /// <summary>Marks a stream whose ends have agreed on checksums, so that its mismatches are reported here.</summary>
    public ChecksummedStream Watch(Stream stream, PeerStreamKind kind, string remote, NodeId peer) =>
        new(stream, error => Report(remote, peer, $"{kind} stream: {error}"));

    /// <summary>Reports a mismatch.</summary>
    /// <param name="remote">The address or URL of the other side.</param>
    /// <param name="peer">Its member id; 0 if that is unknown or may be damaged.</param>
    /// <param name="error">What is damaged.</param>
    public void Report(string remote, NodeId peer, string error)
    {
        counter?.Add();
        if (_limiter.TryTake(out var unlogged))
        {
            log.PeerChecksumMismatch(remote, peer.ToString(), error, unlogged);
        }
    }
}
