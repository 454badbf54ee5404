using System.Threading.Channels;
using Kv.Client.Locks;
using Kv.Client.Tests.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Runs each example as a reader would, and expects the output that its page describes.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class ExamplesTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Instances_find_each_other_and_notice_departures(ServerKind kind)
    {
        await using var first = await StartAsync(kind, "discovery");
        var own = await first.ReadAsync("up    services/orders/");
        await using var second = await StartAsync(kind, "discovery");
        await second.ReadAsync("up    services/orders/");
        var other = await first.ReadAsync("up    services/orders/");
        Assert.NotEqual(own, other);
        await second.DisposeAsync();
        Assert.StartsWith(await first.ReadAsync("down  services/orders/"), other.Replace("up  ", "down", StringComparison.Ordinal), StringComparison.Ordinal);
    }

    [Theory, EachServer]
    public async Task Settings_and_messages_arrive(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await using var settings = await StartAsync(kind, "configuration");
        await settings.ReadAsync("hello");
        await kv.PutAsync("app/Greeting", "good evening");
        await settings.ReadAsync("good evening");
        await using var subscriber = await StartAsync(kind, "subscribe");
        await subscriber.ReadAsync("listens");
        await kv.PutAsync("topics/news", "it rains");
        await subscriber.ReadAsync("it rains");
    }

    [Theory, EachServer]
    public async Task Lock_and_election_pass_from_one_process_to_the_next(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var held = await new KvLockProvider(kv).CreateLock("deploy").AcquireAsync();
        await using var locked = await StartAsync(kind, "lock");
        await locked.ReadAsync("waiting for the lock");
        await held.DisposeAsync();
        await locked.ReadAsync("got it, with fencing token ");
        await locked.ReadAsync("deployed");
        await using var first = await StartAsync(kind, "election");
        await first.ReadAsync("this process leads");
        await using var second = await StartAsync(kind, "election");
        await first.DisposeAsync();                              // killed: the other one leads when its lease has ended
        await second.ReadAsync("this process leads");
    }

    [Fact]
    public async Task The_slow_consumer_ships_each_order_once_although_its_member_and_then_its_own_process_are_killed()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        var urls = string.Join(',', members.Select(static member => member.Url));
        await using var kv = new KvClient(urls);
        Task OrderAsync(int from) =>
            kv.Transaction().Then([.. Enumerable.Range(from, 4).Select(static i => KvOperation.Put($"orders/{i:00}", "book"))]).CommitOnceAsync();
        await OrderAsync(0);
        await using var first = new Example("stream", urls);
        await first.ReadAsync("shipped orders/00");
        await OrderAsync(4);
        await first.ReadAsync("shipped orders/04");
        var watchers = await Task.WhenAll(members.Select(static member => KvSourceTests.WatchersAsync(member.Url)));
        await members[Array.IndexOf(watchers, 1)].KillAsync();
        await OrderAsync(8);
        await first.ReadAsync("shipped orders/08");
        await first.DisposeAsync();

        await OrderAsync(12);
        await using var second = new Example("stream", urls);
        await second.ReadAsync("shipped orders/15");
        await Eventually.ReturnsAsync(() => kv.CountAsync(KvRange.Prefix("shipped/")), static count => count == 16);
        Assert.Equal(Enumerable.Repeat(1L, 16), (await kv.ListAsync(KvRange.Prefix("shipped/"))).Select(static entry => entry.Version));
    }

    private async Task<Example> StartAsync(ServerKind kind, string name) => new(name, await servers.UrlAsync(kind));

    private sealed class Example : IAsyncDisposable
    {
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
        private readonly BackgroundProcess _process;
        private bool _isDisposed;

        public Example(string name, string url)
        {
            // The copy beside the tests lacks the assemblies that the tests get from ASP.NET Core.
            var here = new DirectoryInfo(AppContext.BaseDirectory);
            var program = Path.Combine(KvServer.Repository(), "clients", "Kv.Client.Examples", "bin", here.Parent!.Name, here.Name, "Kv.Client.Examples.dll");
            _process = BackgroundProcess.Start("dotnet", [program, name, url], line => _lines.Writer.TryWrite(line));
        }

        /// <summary>Waits for a line that contains a text.</summary>
        public async Task<string> ReadAsync(string text)
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            while (true)
            {
                var line = await _lines.Reader.ReadAsync(patience.Token);
                if (line.Contains(text, StringComparison.Ordinal))
                {
                    return line;
                }
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (!_isDisposed)
            {
                _isDisposed = true;
                await _process.DisposeAsync();
            }
        }
    }
}
