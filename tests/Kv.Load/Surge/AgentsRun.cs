using System.Diagnostics;
using System.Globalization;
using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Surge;

/// <summary>Starts agents together, as after an outage. Each connects and lists all keys, and begins again about a second after a failure.</summary>
internal sealed class AgentsRun(Target server, int agents, TimeSpan deadline)
{
    public const string Head = """
        | Server | Four at a time | All at once | Ready | Ratio |
        |---|---|---|---|---|
        """;

    /// <summary>The agents that start at once get this multiple of the time that four at a time have taken.</summary>
    private const int Patience = 4;

    /// <summary>Returns a row of the table.</summary>
    /// <exception cref="InvalidDataException">The server has returned a wrong byte.</exception>
    public async Task<string> RunAsync(int valueBytes)
    {
        await SurgeRun.FillAsync(server, valueBytes);
        var (paced, _) = await StartAsync(atOnce: 4, limit: TimeSpan.FromMinutes(5));
        var (together, ready) = await StartAsync(atOnce: agents, Patience * paced);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"| {server.Name} | {paced.TotalSeconds:0.0} s | {together.TotalSeconds:0.0} s | {ready} of {agents} | {together / paced:0.00} |");
    }

    private async Task<(TimeSpan Took, int Ready)> StartAsync(int atOnce, TimeSpan limit)
    {
        var ready = 0;
        var clock = Stopwatch.StartNew();
        await Parallel.ForAsync(0, agents, new ParallelOptions { MaxDegreeOfParallelism = atOnce }, async (agent, cancel) =>
        {
            var jitter = new Random(agent);
            while (clock.Elapsed < limit)
            {
                if (await TryListAsync(agent))
                {
                    Interlocked.Increment(ref ready);
                    return;
                }

                await Task.Delay(jitter.Next(500, 1500), cancel);
            }
        });
        return (clock.Elapsed, ready);
    }

    private async Task<bool> TryListAsync(int agent)
    {
        using var connection = await GrpcConnection.ConnectAsync(server.Clients[agent % server.Clients.Count], server.Access);
        connection.Timeout = deadline;
        var response = await DeadlineCall.TryAsync(connection, "/etcdserverpb.KV/Range", SurgeRun.ListOf());
        if (connection.Ended.IsFaulted)
        {
            await connection.Ended;
        }

        return response is not null;
    }
}
