using System.Collections.Concurrent;
using Grpc.Core;
using Kv.Actors.Watch;

namespace Kv.Gateway.Services;

/// <summary>Tracks the open watch streams and their calls, to report slow clients. Thread-safe.</summary>
internal sealed class OpenWatches
{
    /// <summary>Queued bytes from which a stream's client counts as slow. A fast client has less in flight.</summary>
    private const int SlowBytes = 64 * 1024;

    private static readonly TimeSpan _limit = TimeSpan.FromMilliseconds(300);

    private readonly ConcurrentDictionary<WatchStream, ServerCallContext> _open = new();

    /// <summary>Adds a stream until it ends.</summary>
    public void Add(WatchStream stream, ServerCallContext call) => _open[stream] = call;

    public void Remove(WatchStream stream) => _open.TryRemove(stream, out _);

    /// <summary>Returns the streams whose clients are furthest behind. Only the streams with the most queued events are queried.</summary>
    /// <param name="most">Maximum number of streams.</param>
    /// <param name="clock">Limits the wait for a busy stream.</param>
    public async Task<IReadOnlyList<(string Client, WatchBacklog Backlog)>> SlowestAsync(int most, TimeProvider clock)
    {
        var busiest = _open.Select(static open => (Stream: open.Key, Call: open.Value, Pending: open.Key.PendingEvents)).Where(static open => open.Pending > 0)
            .OrderByDescending(static open => open.Pending).Take(most).ToList();
        var asked = await Task.WhenAll(
            busiest.Select(async open => (open.Call, Backlog: await DescribeAsync(open.Stream, clock).ConfigureAwait(false)))).ConfigureAwait(false);
        return [.. asked.Where(static one => one.Backlog is { Keys: not null } backlog && (backlog.ReadsHistory || backlog.QueuedBytes >= SlowBytes))
            .OrderByDescending(static one => one.Backlog!.Revisions).Select(static one => (AddressOf(one.Call), one.Backlog!))];
    }

    private static async Task<WatchBacklog?> DescribeAsync(WatchStream stream, TimeProvider clock)
    {
        try
        {
            return await stream.DescribeAsync().WaitAsync(_limit, clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Returns the client's address without gRPC's scheme.</summary>
    private static string AddressOf(ServerCallContext call) =>
        call.Peer is { } peer && peer.StartsWith("ipv", StringComparison.Ordinal) ? peer[(peer.IndexOf(':', StringComparison.Ordinal) + 1)..] : call.Peer;
}
