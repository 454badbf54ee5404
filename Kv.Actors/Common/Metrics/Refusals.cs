using System.Collections.Concurrent;
using System.Text.Json;

namespace Kv.Actors.Metrics;

/// <summary>Publishes the use and the size of each limit, and counts and logs its refusals. Thread-safe.</summary>
/// <param name="warn">Logs a line. Each limit gets at most one a minute.</param>
internal sealed class Refusals(NodeMetrics metrics, TimeProvider clock, Action<string> warn)
{
    private const int MaxClientLength = 200;

    private static readonly TimeSpan _logInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, LastLine> _lines = new();

    /// <summary>Creates a limit's series. The functions are called for each scrape, on any thread.</summary>
    /// <param name="limit">The value of the metrics' label, such as <c>leases</c>.</param>
    public void Publish(string limit, Func<long> used, Func<long> size)
    {
        metrics.LimitUsed.With(limit).From(() => used());
        metrics.LimitSize.With(limit).From(() => size());
        metrics.LimitRefusals.With(limit);
    }

    /// <summary>Counts a refusal that the caller logs itself.</summary>
    public void Count(string limit) => metrics.LimitRefusals.With(limit).Add();

    /// <summary>Counts a refusal, and logs it unless the limit has had a line in the last minute.</summary>
    /// <param name="setting">The setting that governs the limit, or a phrase such as "the member's memory limit".</param>
    /// <param name="client">Its user and address, as far as they are known.</param>
    public void Report(string limit, string setting, string client)
    {
        Count(limit);
        var last = _lines.GetOrAdd(limit, static _ => new LastLine());
        long refusals;
        lock (last)
        {
            last.RefusalsSince++;
            if (last.Timestamp is { } logged && clock.GetElapsedTime(logged) < _logInterval)
            {
                return;
            }

            refusals = last.RefusalsSince;
            last.RefusalsSince = 0;
            last.Timestamp = clock.GetTimestamp();
        }

        var shortened = string.Concat(client.EnumerateRunes().Take(MaxClientLength));
        last.Client = shortened;
        var escaped = JsonEncodedText.Encode(shortened);
        warn($"refused client \"{escaped}\" at the limit of {limit}, which is set by {setting}; refusals since the last such line: {refusals}");
    }

    /// <summary>The client of a limit's last line; null if it has had none lately.</summary>
    public string? LastClientOf(string limit) =>
        _lines.GetValueOrDefault(limit) is { Timestamp: { } logged } last && clock.GetElapsedTime(logged) < 2 * _logInterval ? last.Client : null;

    private sealed class LastLine
    {
        public string? Client { get; set; }

        public long? Timestamp { get; set; }

        public long RefusalsSince { get; set; }
    }
}
