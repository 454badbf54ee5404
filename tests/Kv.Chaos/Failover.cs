using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Kv.Chaos.Clients;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.History;
using Kv.Testing.Processes;

namespace Kv.Chaos;

/// <summary>Measures how soon writes succeed again after the leader was killed.</summary>
internal static class Failover
{
    private const string Key = "failover";
    private static readonly TimeSpan s_between = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    /// <summary>Kills the leader again and again, and measures from the kill to the first acknowledgement of a write that was sent after it.</summary>
    /// <returns>The times, in order of the kills.</returns>
    public static async Task<IReadOnlyList<TimeSpan>> RunAsync(ServerKind kind, string? build, int kills, Action<string> log, CancellationToken cancellation)
    {
        await using var cluster = await ChaosCluster.StartAsync(kind, proxies: false, smallDisk: false, peerTls: false, slowSyncs: false, build);
        var times = new List<TimeSpan>();
        for (var kill = 1; kill <= kills && !cancellation.IsCancellationRequested; kill++)
        {
            var leader = await MemberStatus.WholeAsync(cluster);
            var others = cluster.Members.Where(m => m != leader).ToArray();
            await using var writers = new Writers(others);
            await writers.WarmUpAsync();
            var clock = Stopwatch.StartNew();
            await leader.KillAsync();
            var killed = clock.Elapsed;                            // the process is gone for certain from here on
            var resumed = await writers.FirstAcknowledgedAsync(clock, s_patience);
            times.Add(resumed - killed);
            await writers.CheckStoredAsync();
            log(string.Create(CultureInfo.InvariantCulture, $"kill {kill} of {kills}: {leader.Name}, writes again after {times[^1].TotalMilliseconds:F0} ms"));
            leader.EnsureStarted();
        }

        return times;
    }

    /// <summary>Computes the median, the 99th and other percentiles of unsorted times.</summary>
    public static string Summary(ServerKind kind, IReadOnlyList<TimeSpan> times)
    {
        var sorted = times.Select(static t => t.TotalMilliseconds).Order().ToArray();
        double At(double part) => sorted[Math.Clamp((int)Math.Ceiling(part * sorted.Length) - 1, 0, sorted.Length - 1)];
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{kind}: {sorted.Length} kills of the leader, election timeout {ChaosCluster.ElectionTimeout.TotalMilliseconds} ms; writes again after, ms: "
                + $"p50 {At(0.5):F0}, p90 {At(0.9):F0}, p99 {At(0.99):F0}, max {sorted[^1]:F0}; "
                + $"p99 is {At(0.99) / ChaosCluster.ElectionTimeout.TotalMilliseconds:F2} election timeouts");
    }

    private static KvRequest.Put NextPut() => new(Key, TestValues.CreateText(Key, 24, write: Stopwatch.GetTimestamp()));

    /// <summary>Sends a write to each surviving member every few milliseconds, without waiting for answers.</summary>
    private sealed class Writers(KvServer[] members) : IAsyncDisposable
    {
        private readonly MemberClient[] _clients = [.. members.Select(static m => new MemberClient("writer", m))];
        private readonly ConcurrentBag<Task> _sent = [];
        private readonly CancellationTokenSource _stop = new();
        private readonly TaskCompletionSource<TimeSpan> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Sends one write through each member, so that all connections exist.</summary>
        public async Task WarmUpAsync()
        {
            foreach (var client in _clients)
            {
                await client.Kv.PutAsync(KvWire.ToMessage(NextPut()), new CallOptions(deadline: DateTime.UtcNow + s_patience));
            }
        }

        /// <exception cref="InvalidDataException">A member has a value that nobody wrote.</exception>
        public async Task CheckStoredAsync()
        {
            foreach (var client in _clients)
            {
                var read = await client.Kv.RangeAsync(KvWire.ToMessage(new KvRequest.Range(Key)), new CallOptions(deadline: DateTime.UtcNow + s_patience));
                TestValues.CheckText(Key, read.Kvs[0].Value.ToStringUtf8());
            }
        }

        public async Task<TimeSpan> FirstAcknowledgedAsync(Stopwatch clock, TimeSpan patience)
        {
            for (var next = 0; !_first.Task.IsCompleted && clock.Elapsed < patience; next++)
            {
                _sent.Add(WriteAsync(_clients[next % _clients.Length], clock));
                await Task.WhenAny(_first.Task, Task.Delay(s_between / _clients.Length));
            }

            return _first.Task.IsCompleted ? await _first.Task : throw new TimeoutException($"no write was acknowledged within {patience.TotalSeconds}s");
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await Task.WhenAll(_sent);
            foreach (var client in _clients)
            {
                client.Dispose();
            }

            _stop.Dispose();
        }

        private async Task WriteAsync(MemberClient client, Stopwatch clock)
        {
            try
            {
                await client.Kv.PutAsync(
                    KvWire.ToMessage(NextPut()),
                    new CallOptions(deadline: DateTime.UtcNow + s_patience, cancellationToken: _stop.Token));
                _first.TrySetResult(clock.Elapsed);
            }
            catch (RpcException)
            {
                // There is no leader yet, or this write is no longer needed. The next write counts.
            }
        }
    }
}
