using System.Diagnostics;
using System.Globalization;
using System.Net;
using Kv.Testing.Processes;

namespace Kv.Load.Consul;

/// <summary>Compares the cost of catalog changes on two members, of which one has ten times the services, nodes and sessions of the other.</summary>
/// <remarks>The cost is the member's CPU time, which includes the background work that a change causes. The members are measured alternately.</remarks>
/// <param name="Rounds">Number of measured runs on each member, after two warm-up runs.</param>
internal sealed record CatalogGrowth(int Rounds)
{
    private const int Few = 1000, Many = 10_000, Calls = 2000, Connections = 16, WarmUps = 2;

    /// <summary>Each step runs for <see cref="Calls"/> ids. A round ends with as many entries as it began with.</summary>
    private static readonly (string Name, Func<string, byte[]> Request)[] _steps =
    [
        ("registration", Register),
        ("changed check result", static id => Put($"agent/check/pass/service:{id}")),
        ("heartbeat", static id => Put($"agent/check/pass/service:{id}")),
        ("failed check", static id => Put($"agent/check/fail/service:{id}")),
        ("deregistration", static id => Put($"agent/service/deregister/{id}")),
        ("registration of a node", RegisterNode),
        ("deregistration of a node", static id => Put("catalog/deregister", $$"""{"Node":"{{id}}"}""")),
    ];

    /// <summary>Runs both and prints the table.</summary>
    public async Task RunAsync()
    {
        await using var small = await Member.StartAsync(Few);
        await using var large = await Member.StartAsync(Many);
        for (var round = 0; round < WarmUps + Rounds; round++)
        {
            foreach (var (name, request) in _steps)
            {
                foreach (var member in (Member[])[small, large])
                {
                    var before = member.CpuTime;
                    await member.SendAsync(Calls, i => request($"new-{round}-{i}"));
                    member.Costs[name].Add((member.CpuTime - before).TotalMicroseconds / Calls);
                }
            }
        }

        Console.WriteLine($"CPU time of the member for one call, µs; {Rounds} rounds of {Calls} calls, alternating; median");
        Console.WriteLine();
        Console.WriteLine($"| | {Few} of each | {Many} of each | ratio |\n|---|---|---|---|");
        foreach (var (name, _) in _steps)
        {
            var (few, many) = (Table.Median(small.Costs[name][WarmUps..]), Table.Median(large.Costs[name][WarmUps..]));
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"| {name} | {few:0} | {many:0} | {many / few:0.00}× |"));
        }
    }

    private static byte[] Put(string path, string body = "") => HttpConnection.Request("PUT", $"/v1/{path}", body);

    private static byte[] Register(string id) =>
        Put("agent/service/register", $$"""{"Name":"web","ID":"{{id}}","Address":"192.0.2.1","Port":80,"Check":{"TTL":"1h"} }""");

    private static byte[] RegisterNode(string id) =>
        Put("catalog/register", $$"""{"Node":"{{id}}","Address":"192.0.2.2","Service":{"Service":"db-{{id}}","Port":5432} }""");

    private sealed class Member(KvServer server, IPEndPoint address) : IAsyncDisposable
    {
        public Dictionary<string, List<double>> Costs { get; } = _steps.ToDictionary(static step => step.Name, static _ => new List<double>());

        public TimeSpan CpuTime
        {
            get
            {
                using var process = Process.GetProcessById(server.Id);
                return process.TotalProcessorTime;
            }
        }

        /// <summary>Starts a member with this many instances at its own node, other nodes with a service each, and sessions.</summary>
        public static async Task<Member> StartAsync(int count)
        {
            var address = new IPEndPoint(IPAddress.Loopback, FreePorts.Next());
            var server = await KvServer.StartAsync("--enable-consul", $"--listen-consul-urls=http://{address}", "--listen-consul-dns=", "--log-level=info");
            var member = new Member(server, address);
            try
            {
                await ConsulComparison.ReadyAsync(address);
                await member.SendAsync(count, static i => Register($"web-{i}"));
                await member.SendAsync(count, static i => RegisterNode($"node-{i}"));
                await member.SendAsync(count, static _ => Put("session/create", """{"TTL":"1h"}"""));
                return member;
            }
            catch
            {
                await member.DisposeAsync();
                throw;
            }
        }

        public Task SendAsync(int count, Func<int, byte[]> request) => Task.WhenAll(Enumerable.Range(0, Connections).Select(async first =>
        {
            using var connection = await HttpConnection.OpenAsync(address);
            for (var i = first; i < count; i += Connections)
            {
                await connection.SendAsync(request(i));
            }
        }));

        public ValueTask DisposeAsync() => server.DisposeAsync();
    }
}
