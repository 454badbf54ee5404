using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;

namespace Kv.Client.Tests.Hosting;

[SystemTier(Suite.Dotnet)]
public sealed class ChangedSettingsTests
{
    [Theory, EachServer]
    public async Task Health_reports_why_calls_are_refused_and_a_new_password_is_read_from_the_settings(ServerKind kind)
    {
        Prerequisites.Require("etcdctl");
        await using var server = await Server.StartAsync(kind, "--bcrypt-cost=4");
        var settings = new ConfigurationManager { ["Kv:Client:Endpoints"] = server.Url };
        var services = new ServiceCollection().AddLogging().AddSingleton<IConfiguration>(settings);
        services.AddKvClient().AddHealthChecks().AddKv();
        await using var provider = services.BuildServiceProvider();
        var kv = provider.GetRequiredService<KvClient>();
        await kv.PutAsync("own/1", "1");

        await EtcdctlAsync(
            "user add root:root", "user grant-role root root", "user add shop:old", "role add r",
            "role grant-permission r readwrite --prefix=true own/", "user grant-role shop r", "auth enable");
        Assert.Contains("authentication on", await ReasonAsync(), StringComparison.Ordinal);
        Set(("User", "shop"), ("Password", "old"));
        await kv.PutAsync("own/1", "2");
        Assert.Null(await ReasonAsync());                        // although it may not read the key that is asked for

        await EtcdctlAsync("--user root:root user delete shop", "--user root:root user add shop:new", "--user root:root user grant-role shop r");
        Assert.Contains("authentication failed", await ReasonAsync(), StringComparison.Ordinal);
        Set(("Endpoints", "no address at all"));                 // refused without affecting the client
        Set(("Endpoints", server.Url), ("Password", "new"));
        Assert.Null(await ReasonAsync());
        await kv.PutAsync("own/1", "3");

        void Set(params (string Name, string Value)[] changed)
        {
            foreach (var (name, value) in changed)
            {
                settings[$"Kv:Client:{name}"] = value;
            }

            ((IConfigurationRoot)settings).Reload();             // as when a file is saved
        }

        async Task<string?> ReasonAsync()
        {
            var entry = (await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["kv"];
            return entry.Status == HealthStatus.Healthy ? null : entry.Description;
        }

        async Task EtcdctlAsync(params string[] commands)
        {
            foreach (var command in commands)
            {
                (await Command.RunAsync(
                    "etcdctl", ["--endpoints", server.Url, .. command.Split(' ')],
                    variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();
            }
        }
    }
}
