using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Kv.Client.Examples;

/// <summary>Settings that all processes share, and that change while they run: <c>etcdctl put app/Greeting "good evening"</c>.</summary>
internal static class SharedConfiguration
{
    public static async Task RunAsync(string endpoint, CancellationToken stop)
    {
        var settings = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Greeting", "hello")])   // a default, as from appsettings.json
            .AddKv("app/", source => source.Client.Endpoints = [endpoint])
            .Build();

        using var changes = ChangeToken.OnChange(settings.GetReloadToken, () => Console.WriteLine(settings["Greeting"]));
        Console.WriteLine(settings["Greeting"]);
        await Task.Delay(Timeout.Infinite, stop);
    }
}
