using System.Collections.Concurrent;
using Akka.Actor;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Consumers;

/// <summary>A change, in the same form for an extension and a stream.</summary>
public sealed record Change(string Kind, string Key, ReadOnlyMemory<byte> Value, long Revision);

/// <summary>A handler's context, likewise.</summary>
public sealed record Writes(
    Func<string, Task<string?>> GetAsync, Action<string, ReadOnlyMemory<byte>> Put, Action<string> DeletePrefix, CancellationToken Ended)
{
    public void PutText(string key, string value) => Put(key, System.Text.Encoding.UTF8.GetBytes(value));
}

/// <summary>A consumer to start.</summary>
public sealed record Plan(string Name = "test", string Prefix = "in/", bool IncludeExisting = false, bool ListAfterGap = false)
{
    /// <summary>Runs after the change is recorded.</summary>
    public Func<Change, Writes, Task> Handler { get; init; } = static (_, _) => Task.CompletedTask;
}

/// <summary>A started consumer.</summary>
/// <param name="Failure">The message of its first failure.</param>
public sealed record Started(Task<string> Failure, Func<Task> StopAsync);

/// <summary>A member for each test, which can be restarted, and what its consumers have got.</summary>
public abstract class ConsumerHarness : IAsyncLifetime
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("kv-consumers-");
    private readonly string _peerUrl = $"http://127.0.0.1:{FreePorts.Next()}";
    private TestHost _host = null!;

    protected string Url { get; } = $"http://127.0.0.1:{FreePorts.Next()}";

    protected KvClient Store { get; private set; } = null!;

    protected ActorSystem Member => _host.System;

    protected ConcurrentQueue<Change> Got { get; } = new();

    protected string GotText => string.Join(", ", Got.Select(static change => $"{change.Kind} {change.Key}".TrimEnd()));

    public async ValueTask InitializeAsync()
    {
        await StartMemberAsync();
        Store = new KvClient(new KvClientOptions { Endpoints = { Url }, Timeout = Eventually.Limit });
    }

    public virtual async ValueTask DisposeAsync()
    {
        await Store.DisposeAsync();
        await _host.DisposeAsync();
        _data.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    protected Started Start(Plan plan) => Start(plan, (change, writes) =>
    {
        Got.Enqueue(change);
        return plan.Handler(change, writes);
    });

    protected abstract Started Start(Plan plan, Func<Change, Writes, Task> handler);

    protected async Task RestartMemberAsync()
    {
        await _host.DisposeAsync();
        await StartMemberAsync();
        await RevisionAsync();                                 // a read is repeated on a new connection, unlike a write
    }

    protected Task UntilValueAsync(string key, string value) =>
        Eventually.ReturnsAsync(() => Store.GetAsync(key), entry => entry?.Value.ToString() == value);

    /// <summary>Writes a key, and waits until a consumer has committed it.</summary>
    protected async Task PutAndWaitAsync(string key, string consumer = "test")
    {
        var revision = await Store.PutAsync(key, "");
        await Eventually.ReturnsAsync(
            () => Store.GetAsync($"kv-consumers/{consumer}/position"), position => $"{position?.Value}".Contains($"\"next\":{revision + 1},"));
    }

    protected async Task<long> RevisionAsync() => (await Store.ListAsync("any")).Revision;

    /// <summary>Writes other keys, and compacts all history.</summary>
    protected async Task CompactAsync()
    {
        await Store.PutAsync("other", "1");
        await Store.CompactAsync(await Store.PutAsync("other", "2"));
    }

    protected async Task PutManyAsync(int keys, int valueBytes = 0)
    {
        foreach (var part in Enumerable.Range(0, keys).Chunk(100))
        {
            await Store.Transaction().Then([.. part.Select(i => KvOperation.Put($"in/{i:D5}", new byte[valueBytes]))]).CommitAsync();
        }
    }

    private async Task StartMemberAsync() => _host = await TestHost.StartAsync(akka => akka.WithKvNode($$"""
        kv.data-dir = {{HoconText.Quote(_data.FullName)}}
        kv.client { listen-urls = ["{{Url}}"], advertise-urls = ["{{Url}}"] }
        kv.peer { listen-urls = ["{{_peerUrl}}"], advertise-urls = ["{{_peerUrl}}"] }
        kv.persistence.journal.first-segment-bytes = 64 KiB
        """));
}
