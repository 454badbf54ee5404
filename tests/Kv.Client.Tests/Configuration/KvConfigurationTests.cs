using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;
using Xunit;

namespace Kv.Client.Tests.Configuration;

[SystemTier]
public sealed class KvConfigurationTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Settings_are_read_and_follow_their_changes(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await kv.PutAsync("config/Logging/Level", "Info");
        using var settings = new ConfigurationManager();
        settings["Kv:Client:Endpoints"] = await servers.UrlAsync(kind);          // a single string instead of a list
        settings.AddKv("config/");
        Assert.Equal("Info", settings["logging:level"]);
        using var cannotTakeIt = ChangeToken.OnChange(
            ((IConfiguration)settings).GetReloadToken, static () => throw new InvalidOperationException("a bad setting"));

        var level = ChangeAsync(settings, "Logging:Level", "Debug");
        await kv.PutAsync("config/Logging/Level", "Debug");
        await level;
        var gone = ChangeAsync(settings, "Logging:Level", null);
        await kv.DeleteAsync("config/Logging/Level");
        await gone;
    }

    [Fact]
    public async Task Optional_settings_load_when_the_server_is_up_and_required_settings_fail_the_start()
    {
        var server = KvServer.Prepare("late");
        await using (server)
        {
            void Away(Kv.Client.Configuration.KvConfigurationSource source)
            {
                source.Client.Endpoints.Add(server.Url);
                source.Client.Timeout = TimeSpan.FromSeconds(1);
            }

            var refused = Assert.Throws<KvUnavailableException>(() => new ConfigurationBuilder().AddKv("late/", Away).Build());
            Assert.StartsWith("The settings under \"late/\" cannot be read: ", refused.Message, StringComparison.Ordinal);
            Assert.Contains("Optional = true", refused.Message, StringComparison.Ordinal);
            var settings = new ConfigurationBuilder().AddKv("late/", source =>
            {
                Away(source);
                source.Optional = true;
            }).Build();
            using var provider = (IDisposable)settings;
            Assert.Null(settings["a"]);
            var here = ChangeAsync(settings, "a", "1");
            server.UseFlags($"--initial-cluster=late={server.PeerUrl}");
            await server.LaunchAsync();
            await using var kv = new KvClient(server.Url);
            await kv.PutAsync("late/a", "1");
            await here;
        }
    }

    /// <summary>Waits for the change token to report that a setting has a value.</summary>
    private static async Task ChangeAsync(IConfiguration settings, string name, string? value)
    {
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var told = ChangeToken.OnChange(settings.GetReloadToken, () =>
        {
            if (settings[name] == value)
            {
                changed.TrySetResult();
            }
        });
        await changed.Task.WaitAsync(TimeSpan.FromMinutes(1));
    }
}
