using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Load.Consul;

/// <summary>
/// Compares this service's Consul API with Consul, alternately and on the same disk: key writes, and the time until blocking queries see a change.
/// </summary>
/// <param name="Rounds">Number of measured runs on each server, after one warm-up run.</param>
/// <param name="Time">Length of a run of writes.</param>
/// <param name="Writers">Number of connections, each with one write in flight.</param>
/// <param name="Waiting">Blocking queries for one key.</param>
internal sealed record ConsulComparison(int Rounds, TimeSpan Time, int Writers, int Waiting)
{
    /// <summary>Runs both and prints the table.</summary>
    public async Task RunAsync(string dataRoot)
    {
        var folder = Directory.CreateDirectory(Path.Combine(dataRoot, $"kv-load-consul-{Guid.NewGuid():N}")).FullName;
        var port = FreePorts.Next(5);
        var own = new IPEndPoint(IPAddress.Loopback, FreePorts.Next());
        await using var server = await KvServer.StartAsync("--enable-consul", $"--listen-consul-urls=http://{own}", "--log-level=info");
        await using var consul = BackgroundProcess.Start(
            "consul",
            [
                "agent", "-server", "-bootstrap", "-node=a", $"-data-dir={folder}", "-bind=127.0.0.1",
                "-client=127.0.0.1", $"-http-port={port}", "-dns-port=-1", $"-server-port={port + 2}",
                $"-serf-lan-port={port + 3}", "-serf-wan-port=-1", "-hcl=disable_update_check=true",
                "-hcl=limits{http_max_conns_per_client=100000}", "-log-level=err",
            ],
            static _ => { });
        // Complete socket reads inline, so that the client takes less CPU from the servers. They were started before this is set.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
        var servers = new (string Name, IPEndPoint Address, List<double> Writes, List<double> Waits)[]
        {
            ("here", own, [], []),
            ("Consul", new IPEndPoint(IPAddress.Loopback, port), [], []),
        };
        foreach (var (_, address, _, _) in servers)
        {
            await ReadyAsync(address);
        }

        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (name, address, writes, waits) in servers)
            {
                var (rate, wait) = (await WriteAsync(address), await WaitAsync(address));
                await Console.Error.WriteLineAsync(
                    FormattableString.Invariant($"  round {round}/{Rounds} {name}: {rate:0} writes/s; a change reaches {Waiting} queries, p99 {wait:0.0} ms"));
                if (round > 0)                                   // the first round includes JIT compilation
                {
                    writes.Add(rate);
                    waits.Add(wait);
                }
            }
        }

        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Writers} connections write keys for {Time.TotalSeconds:0.#} s; {Waiting} blocking queries wait for one key; {Rounds} rounds, alternating; "
                    + $"median (min..max)"));
        Console.WriteLine();
        Console.WriteLine("| | here | Consul | ratio |\n|---|---|---|---|");
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| writes a second | {Text(servers[0].Writes)} | {Text(servers[1].Writes)} | "
                    + $"{Table.Median(servers[0].Writes) / Table.Median(servers[1].Writes):0.00}× |"));
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| a change reaches all, p99 ms | {Text(servers[0].Waits)} | {Text(servers[1].Waits)} | "
                    + $"{Table.Median(servers[0].Waits) / Table.Median(servers[1].Waits):0.00}× |"));
        await consul.KillAsync();
        Directory.Delete(folder, recursive: true);
    }

    private static byte[] Put(string key, int bytes) =>
        HttpConnection.Request("PUT", $"/v1/kv/{key}", TestValues.CreateText(key, bytes, write: Stopwatch.GetTimestamp()));

    private static string Text(List<double> values) =>
        string.Create(CultureInfo.InvariantCulture, $"{Table.Median(values):0.#} ({values.Min():0.#}..{values.Max():0.#})");

    /// <summary>Waits until a server accepts writes.</summary>
    public static async Task ReadyAsync(IPEndPoint address)
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(100))
        {
            try
            {
                using var connection = await HttpConnection.OpenAsync(address);
                await connection.SendAsync(HttpConnection.Request("PUT", "/v1/kv/ready", "1"));
                return;
            }
            catch (Exception failure)
                when (failure is System.Net.Sockets.SocketException or InvalidOperationException && Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(1))
            {
                // Not listening yet, or without a leader.
            }
        }
    }

    private async Task<double> WriteAsync(IPEndPoint address)
    {
        var (done, began) = (0L, Stopwatch.GetTimestamp());
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            using var connection = await HttpConnection.OpenAsync(address);
            for (var i = 0; Stopwatch.GetElapsedTime(began) < Time; i++)
            {
                await connection.SendAsync(Put($"load/{writer}/{i % 1000}", bytes: 256));
                Interlocked.Increment(ref done);
            }
        }));
        var rate = done / Stopwatch.GetElapsedTime(began).TotalSeconds;
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var stored = await http.GetFromJsonAsync<Entry[]>($"http://{address}/v1/kv/load/?recurse");
        Array.ForEach(stored!, static entry => TestValues.CheckText(entry.Key, Encoding.UTF8.GetString(entry.Value)));
        return rate;
    }

    /// <summary>Opens the blocking queries, changes the key, and returns the p99 of their response times in milliseconds.</summary>
    private async Task<double> WaitAsync(IPEndPoint address)
    {
        using var writer = await HttpConnection.OpenAsync(address);
        await writer.SendAsync(Put("watched", bytes: 24));
        var index = HttpConnection.Number((await writer.SendAsync(HttpConnection.Request("GET", "/v1/kv/watched"))).Span, "X-Consul-Index: "u8);
        var query = HttpConnection.Request("GET", $"/v1/kv/watched?index={index}&wait=5m");
        var changed = TestValues.CreateText("watched", 24, write: Stopwatch.GetTimestamp());
        var expected = Encoding.ASCII.GetBytes($"\"{Convert.ToBase64String(Encoding.ASCII.GetBytes(changed))}\"");
        var connections = new List<HttpConnection>();
        var began = 0L;
        var waits = new List<Task<TimeSpan>>();
        foreach (var some in Enumerable.Range(0, Waiting).Chunk(250))
        {
            var opened = await Task.WhenAll(some.Select(_ => HttpConnection.OpenAsync(address)));
            connections.AddRange(opened);
            waits.AddRange(opened.Select(async connection =>
            {
                var answer = await connection.SendAsync(query);
                var waited = Stopwatch.GetElapsedTime(Volatile.Read(ref began));
                return answer.Span.IndexOf(expected) >= 0 ? waited : throw new InvalidDataException("a query was answered with a wrong value");
            }));
        }

        await Task.Delay(TimeSpan.FromSeconds(2));               // until the server has read them all
        if (waits.Exists(static wait => wait.IsCompleted))
        {
            throw new InvalidOperationException("a query was answered before there was a change");
        }

        Volatile.Write(ref began, Stopwatch.GetTimestamp());
        await writer.SendAsync(HttpConnection.Request("PUT", "/v1/kv/watched", changed));
        var times = (await Task.WhenAll(waits)).Order().ToArray();
        connections.ForEach(static connection => connection.Dispose());
        return times[(int)(0.99 * (times.Length - 1))].TotalMilliseconds;
    }

    private sealed record Entry(string Key, byte[] Value);
}
