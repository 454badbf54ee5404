using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Client.Tests.Configuration;

/// <summary>Tests a web application whose own settings name a cluster that tests must not touch.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class TestedApplicationTests(SharedServers servers)
{
    [Fact]
    public async Task Settings_come_from_the_cluster_that_a_test_configures_and_never_from_the_application_s_own()
    {
        var url = await servers.UrlAsync(ServerKind.KvActors);
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await kv.PutAsync("tested/Greeting", "from the test's server");
        using var own = new TcpListener(IPAddress.Loopback, 0);
        own.Start();
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = "Development" });
        builder.Configuration.AddInMemoryCollection([new("Kv:Client:Endpoints:0", $"http://{own.LocalEndpoint}"), new("Kv:Client:Timeout", "00:00:01")]);
        builder.Configuration.AddKv("tested/");
        using var factory = new Factory(host => host.ConfigureWebHost(web => web.UseSetting("urls", "http://127.0.0.1:0")
            .ConfigureAppConfiguration((_, settings) => settings.AddInMemoryCollection([new("Kv:Client:Endpoints", url)]))));
        await using var application = builder.Build();
        Assert.Equal("from the test's server", application.Configuration["Greeting"]);
        Assert.False(own.Pending());
    }

    [Fact]
    public async Task Settings_follow_when_another_source_names_a_different_cluster()
    {
        await using var first = await KvServer.StartAsync();
        await using var before = new KvClient(first.Url);
        await before.PutAsync("moved/a", "1");
        await before.PutAsync("moved/b", "1");
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await kv.PutAsync("moved/a", "2");
        using var settings = new ConfigurationManager();
        settings["Kv:Client:Endpoints"] = first.Url;
        settings.AddKv("moved/");
        Assert.Equal("1", settings["a"]);
        settings.AddInMemoryCollection([new("Kv:Client:Endpoints", await servers.UrlAsync(ServerKind.KvActors))]);
        Assert.Equal(("2", null), (settings["a"], settings["b"]));
    }

    /// <summary>The builder's other configuration sources can also name the cluster.</summary>
    [Fact]
    public async Task A_builder_without_settings_of_its_own_finds_the_cluster_in_its_sources()
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        await kv.PutAsync("plain/a", "1");
        var settings = new ConfigurationBuilder().AddKv("plain/")
            .AddInMemoryCollection([new("ConnectionStrings:kv", await servers.UrlAsync(ServerKind.KvActors))]).Build();
        using var end = (IDisposable)settings;
        Assert.Equal("1", settings["a"]);
    }

    /// <summary>Configures an application while it is being built, as <c>WebApplicationFactory</c> does.</summary>
    private sealed class Factory : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
    {
        private static readonly AsyncLocal<Factory?> _current = new();
        private readonly Action<IHostBuilder> _configure;
        private readonly List<IDisposable> _subscriptions = [];

        public Factory(Action<IHostBuilder> configure)
        {
            (_configure, _current.Value) = (configure, this);
            _subscriptions.Add(DiagnosticListener.AllListeners.Subscribe(this));
        }

        public void OnNext(DiagnosticListener value)
        {
            if (value.Name == "Microsoft.Extensions.Hosting")
            {
                _subscriptions.Add(value.Subscribe(this));
            }
        }

        public void OnNext(KeyValuePair<string, object?> value)
        {
            if (value.Key == "HostBuilding" && _current.Value == this)           // other tests build hosts, too
            {
                _configure((IHostBuilder)value.Value!);
            }
        }

        public void OnCompleted()
        {
            // Nothing is left to do.
        }

        public void OnError(Exception error) => Assert.Fail(error.Message);

        public void Dispose() => _subscriptions.ForEach(static one => one.Dispose());
    }
}
