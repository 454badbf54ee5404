using Akka.Actor;
using Akka.Hosting;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Kv.Extensions.Examples.Tests;

/// <summary>An application with Akka.Hosting and health checks, in the process of the test.</summary>
internal sealed class TestHost(IHost host) : IAsyncDisposable
{
    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    public static async Task<TestHost> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", akka => configure(akka.AddHocon("akka { loglevel = WARNING, stdout-loglevel = OFF }", HoconAddMode.Prepend)));
        var host = builder.Build();
        try
        {
            await host.StartAsync();
            return new TestHost(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    /// <summary>Runs a health check, and returns its result as <c>STATUS: DESCRIPTION</c>.</summary>
    public async Task<string> HealthAsync(string check)
    {
        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(one => one.Name == check);
        return $"{report.Entries[check].Status}: {report.Entries[check].Description}";
    }

    /// <summary>Waits until the result of a health check has a text.</summary>
    public Task<string> HealthHasAsync(string check, string text) =>
        Eventually.ReturnsAsync(() => HealthAsync(check), result => result.Contains(text, StringComparison.Ordinal));

    public Task StopAsync() => host.StopAsync();

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
