using System.Net;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Lists a large catalog of Consul's from many clients at once.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class CatalogQueryTests
{
    private const int Services = 8000, Tags = 20, Clients = 200;

    [InteropFact("memory-limit")]
    public async Task Lists_of_all_services_wait_for_memory()
    {
        await using var member = new SmallMember();
        member.Server.Launcher = [.. member.Server.Launcher, "env", "DOTNET_PROCESSOR_COUNT=32"];     // more threads build more lists at once
        await member.Server.LaunchAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{member.ConsulPort}/v1/") };
        await Parallel.ForAsync(0, Services, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (number, cancellation) =>
        {
            var service = new { Service = $"s{number}", Port = 80, Tags = TagsOf(number) };
            var registration = new { Node = $"n{number / 10}", Address = "127.0.0.1", Service = service };
            using var registered = await http.PutAsJsonAsync("catalog/register", registration, cancellation);
            registered.EnsureSuccessStatusCode();
        });

        var statuses = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            using var response = await http.GetAsync(new Uri("catalog/services", UriKind.Relative), HttpCompletionOption.ResponseHeadersRead);
            await response.Content.CopyToAsync(Stream.Null);
            return response.StatusCode;
        }));

        Assert.All(statuses, static status => Assert.True(status is HttpStatusCode.OK or HttpStatusCode.TooManyRequests, $"{status}"));
        var listed = (await http.GetFromJsonAsync<JsonObject>("catalog/services"))!;
        Assert.All(Enumerable.Range(0, Services), number => Assert.Equal(TagsOf(number), listed[$"s{number}"]!.AsArray().GetValues<string>()));
    }

    private static string[] TagsOf(int service) => [.. Enumerable.Range(0, Tags).Select(tag => $"traefik.http.routers.s{service}.option{tag}=1")];
}
