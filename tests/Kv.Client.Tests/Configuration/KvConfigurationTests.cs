using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;
using Xunit;

namespace Kv.Client.Tests.Configuration;

[SystemTier(Suite.Dotnet)]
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

    [Fact]
    public async Task A_running_program_has_the_settings_of_a_restarted_one()
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        using var running = await ReadAsync("same/");
        string[] keys = ["Db/Host", "db/host", "Db:Host", "Db", "DB"];
        var random = new Random(1);
        for (var step = 0; step < 40; step++)
        {
            var key = "same/" + keys[random.Next(keys.Length)];
            var change = random.Next(2) == 0 ? KvOperation.Delete(key) : KvOperation.Put(key, $$"""{"Host":{{step}}}""");
            await kv.Transaction().Then(change, KvOperation.Put("same/Step", $"{step}")).CommitAsync();
            await Eventually.HoldsAsync(() => running["Step"] == $"{step}");
            using var restarted = await ReadAsync("same/");
            Assert.Equal(restarted["Db:Host"], running["Db:Host"]);
        }
    }

    [Theory]
    [InlineData("plain", """{"Port":5,"Name":"json","Hosts":["a","b"]}""")]
    [InlineData("edited", "\uFEFF// the database\r\n{\r\n\t\"port\": 5,\r\n\t\"Hosts\": [\"a\", \"b\",],\r\n} // end")]
    public async Task A_json_value_binds_to_options_and_a_single_key_overrides_it(string prefix, string json)
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await kv.PutAsync($"{prefix}/db", json);
        await kv.PutAsync($"{prefix}/Db/Name", "key");
        await kv.PutAsync($"{prefix}/pool", """{"Size":{"Max":1}}""");
        await kv.PutAsync($"{prefix}/Pool/Size", """{"Max":2}""");
        await kv.PutAsync($"{prefix}/Ports", "[1, 2]");
        await kv.PutAsync($"{prefix}/Format", "{0} items");
        await kv.PutAsync($"{prefix}/", """{"Top":"level"}""");
        using var settings = await ReadAsync($"{prefix}/");

        Assert.Equivalent(new Database { Port = 5, Name = "key", Hosts = ["a", "b"] }, settings.GetSection("Db").Get<Database>(), strict: true);
        Assert.Equal([1, 2], settings.GetSection("Ports").Get<int[]>()!);
        Assert.Equal("2", settings["Pool:Size:Max"]);
        Assert.Equal(json, settings["Db"]);
        Assert.Equal("{0} items", settings["Format"]);
        Assert.Equal("level", settings["Top"]);
    }

    [Fact]
    public async Task A_prefix_may_lack_its_slash()
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await kv.PutAsync("bare/List/1", "a");
        using var settings = await ReadAsync("bare");
        Assert.Equal("a", settings["List:1"]);
    }

    private async Task<ConfigurationRoot> ReadAsync(string prefix)
    {
        var url = await servers.UrlAsync(ServerKind.KvActors);
        return (ConfigurationRoot)new ConfigurationBuilder().AddKv(prefix, source => source.Client.Endpoints = [url]).Build();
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

    private sealed class Database
    {
        public int Port { get; set; }

        public string Name { get; set; } = "";

        public List<string> Hosts { get; set; } = [];
    }
}
