using System.Threading.Channels;
using Kv.Client.Locks;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Runs each example as a reader would, and expects the output that its page describes.</summary>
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

    private async Task<Example> StartAsync(ServerKind kind, string name) => new(name, await servers.UrlAsync(kind));

    private sealed class Example : IAsyncDisposable
    {
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
        private readonly BackgroundProcess _process;
        private bool _isDisposed;

        public Example(string name, string url) => _process = BackgroundProcess.Start(
            "dotnet", [Path.Combine(AppContext.BaseDirectory, "Kv.Client.Examples.dll"), name, url], line => _lines.Writer.TryWrite(line));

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
