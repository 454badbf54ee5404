using System.Net;
using System.Net.Sockets;
using System.Text;
using Consul;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>Consul's API in real processes, when a member dies and when clients do not read.</summary>
[SystemTier(Suite.Core)]
public sealed class ConsulFaultTests
{
    private const int Services = 30;

    /// <summary>
    /// There are enough services that each member runs some checks. When the target stops, all checks must turn critical, including those of the
    /// killed member.
    /// </summary>
    [Fact(Timeout = 120_000)]
    public async Task The_checks_of_a_member_that_is_killed_are_taken_over()
    {
        KvServer[] members = [KvServer.Prepare("a"), KvServer.Prepare("b"), KvServer.Prepare("c")];
        await using KvServer a = members[0], b = members[1], c = members[2];
        var addresses = members.Select(static _ => new Uri($"http://127.0.0.1:{FreePorts.Next()}")).ToArray();
        var cluster = $"--initial-cluster={string.Join(',', members.Select(static member => $"{member.Name}={member.PeerUrl}"))}";
        foreach (var (member, address) in members.Zip(addresses))
        {
            member.UseFlags(cluster, "--enable-consul", $"--listen-consul-urls=http://{address.Authority}", "--listen-consul-dns=");
        }

        await Task.WhenAll(members.Select(static member => member.LaunchAsync()));
        using var target = new TcpListener(IPAddress.Loopback, 0);
        target.Start();
        var clients = addresses.Select(static address => new ConsulClient(settings => settings.Address = address)).ToArray();
        using ConsulClient first = clients[0], second = clients[1], third = clients[2];
        await UntilAsync(first, "consul", static entries => entries.Length == 3);
        for (var i = 0; i < Services; i++)
        {
            // A check of a loopback address is run by the member where it was registered, while that member is up.
            await clients[i % 3].Agent.ServiceRegister(new AgentServiceRegistration
            {
                ID = $"web-{i}",
                Name = "web",
                Address = "127.0.0.1",
                Check = new AgentServiceCheck { TCP = target.LocalEndpoint.ToString(), Interval = TimeSpan.FromSeconds(2) },
            });
        }

        await UntilAsync(first, "web", static entries => Count(entries, HealthStatus.Passing) == Services);
        await c.KillAsync();
        target.Stop();
        await UntilAsync(first, "web", static entries => Count(entries, HealthStatus.Critical) == Services);

        static int Count(ServiceEntry[] entries, HealthStatus status) =>
            entries.SelectMany(static entry => entry.Checks).Count(check => check.ServiceName == "web" && status.Equals(check.Status));
    }

    [Fact(Timeout = 120_000)]
    public async Task A_service_that_dies_while_the_store_is_full_turns_critical()
    {
        await using var api = await ConsulApiServer.StartAsync("--listen-consul-dns=", "--quota-backend-bytes=1000000");
        using var client = new ConsulClient(settings => settings.Address = api.Address);
        using var target = new TcpListener(IPAddress.Loopback, 0);
        target.Start();
        var check = new AgentServiceCheck { TCP = target.LocalEndpoint.ToString(), Interval = TimeSpan.FromSeconds(1) };
        await client.Agent.ServiceRegister(new AgentServiceRegistration { Name = "web", Check = check });
        await UntilAsync(client, "web", static entries => entries is [var only] && only.Checks.All(static own => HealthStatus.Passing.Equals(own.Status)));
        var full = await Assert.ThrowsAsync<ConsulRequestException>(async () =>
        {
            for (var i = 0; i < 100; i++)
            {
                await client.KV.Put(new KVPair($"large/{i}") { Value = TestValues.Create($"large/{i}", 100_000) });
            }
        });
        Assert.Contains("database space exceeded", full.Message, StringComparison.Ordinal);

        target.Stop();

        await UntilAsync(client, "web", static entries => entries[0].Checks.Any(static own => HealthStatus.Critical.Equals(own.Status)));
    }

    [Fact(Timeout = 60_000)]
    public async Task Large_answers_are_refused_while_clients_that_do_not_read_hold_the_memory()
    {
        var settings = Path.GetTempFileName();
        await File.WriteAllTextAsync(settings, "kv.limits.response-bytes = 500000");            // a stalled list holds one value in base64
        await using var api = await ConsulApiServer.StartAsync("--listen-consul-dns=", $"--hocon={settings}");
        File.Delete(settings);
        using var http = new HttpClient { BaseAddress = api.Address };
        for (var i = 0; i < 40; i++)                           // more than the socket buffers hold
        {
            (await http.PutAsync($"/v1/kv/large/{i}", new ByteArrayContent(TestValues.Create($"large/{i}", 400_000)))).EnsureSuccessStatusCode();
        }

        (await http.PutAsync("/v1/kv/small", new StringContent("1"))).EnsureSuccessStatusCode();
        using (var stalled = new TcpClient { ReceiveBufferSize = 4096 })
        {
            await stalled.ConnectAsync(IPAddress.Loopback, api.Address.Port);
            await stalled.GetStream().WriteAsync(Encoding.ASCII.GetBytes("GET /v1/kv/large?recurse HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            await stalled.GetStream().ReadExactlyAsync(new byte[1]);
            Assert.Equal(HttpStatusCode.TooManyRequests, await StatusAsync("large/1"));
            Assert.Equal(HttpStatusCode.OK, await StatusAsync("small"));
        }

        await Eventually.HoldsAsync(async () => await StatusAsync("large/1") == HttpStatusCode.OK);       // the member has seen that the client is gone
        TestValues.Check("large/1", await http.GetByteArrayAsync("/v1/kv/large/1?raw"));

        async Task<HttpStatusCode> StatusAsync(string key)
        {
            using var answer = await http.GetAsync($"/v1/kv/{key}");
            return answer.StatusCode;
        }
    }

    /// <summary>Uses blocking queries to wait until the instances of a service meet a condition.</summary>
    private static async Task UntilAsync(ConsulClient client, string service, Predicate<ServiceEntry[]> isSo)
    {
        var options = new QueryOptions { Consistency = ConsistencyMode.Stale };            // also while a leader is elected
        while (await client.Health.Service(service, "", passingOnly: false, options, TestContext.Current.CancellationToken) is var answer
            && !isSo(answer.Response))
        {
            options.WaitIndex = answer.LastIndex;
        }
    }
}
