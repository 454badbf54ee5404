using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Stops a node during a checkpoint, in a process that continues. The checkpoint must not write into the next node's directory.</summary>
public sealed class ShutdownTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-node-").FullName;
    private readonly HeldCheckpoints _checkpoints = new();

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    [Fact]
    public async Task A_stop_waits_for_a_checkpoint_and_keeps_the_directory_locked_if_it_hangs()
    {
        var node = await KvNode.StartAsync(
            [$"kv.data-dir = {HoconText.Quote(_dir)}, kv.peer.listen-urls = [], akka.loglevel = OFF"],
            new NodeMetrics(new MetricsRegistry()), HostServices.Real with { Executor = _checkpoints });
        Assert.Equal(KvError.None, await node.PublishAsync());
        await KvNodeTests.PutAsync(node, "a", "1");
        var checkpoint = node.CheckpointAsync(CancellationToken.None);
        await _checkpoints.Began.Task.WaitAsync(Eventually.Limit);

        var began = TimeProvider.System.GetTimestamp();
        await node.DisposeAsync();
        var waited = TimeProvider.System.GetElapsedTime(began);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => checkpoint);
        Assert.False(await TryRestartAsync());
        Assert.True(waited > TimeSpan.FromSeconds(4), $"the stop waited for only {waited}");

        _checkpoints.Released.SetResult();
        await Eventually.HoldsAsync(TryRestartAsync);
    }

    private async Task<bool> TryRestartAsync()
    {
        try
        {
            await using var node = await KvNodeTests.StartAsync(_dir, "kv.data-dir-wait = 0s");
            Assert.Equal(3, await KvNodeTests.PutAsync(node, "b", "2"));
            return true;
        }
        catch (DiskLockedException)
        {
            return false;
        }
    }

    private sealed class HeldCheckpoints : BackgroundExecutor
    {
        public TaskCompletionSource Began { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task<T> Run<T>(string name, Func<T> work, CancellationToken cancel)
        {
            if (name == "checkpoint")
            {
                Began.TrySetResult();
                await Released.Task.ConfigureAwait(false);
            }

            return await base.Run(name, work, cancel).ConfigureAwait(false);
        }
    }
}
