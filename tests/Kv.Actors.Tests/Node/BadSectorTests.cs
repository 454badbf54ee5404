using System.Collections.Concurrent;
using Akka.Event;
using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests a single member whose disk fails to read a current value.</summary>
public sealed class BadSectorTests
{
    /// <summary>The gateway answers UNAVAILABLE to this exception. Regression: it got the disk's own, and answered UNKNOWN.</summary>
    [Fact]
    public async Task A_read_that_stops_the_member_reports_a_damaged_file()
    {
        var disk = new SimDisk(1);
        await using var node = await KvNodeTests.StartAsync("/data", "kv.store.value-memory-bytes = 0", disk);
        await KvNodeTests.PutAsync(node, "k", "value");
        await node.CheckpointAsync(CancellationToken.None);
        var current = await MakeUnreadableAsync(node, disk);

        var failure = Assert.Throws<DamagedFileException>(() => current.ReadValue());
        Assert.Equal(current.InFile!.Path, failure.File);
        var exit = await node.Ended.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
        Assert.Contains("revision 2 of key \"k\" cannot be read: simulated EIO", exit.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stop_gives_up_with_a_warning_if_the_damaged_file_of_the_log_cannot_be_deleted()
    {
        const string Settings = """
            akka { loggers = [], loglevel = WARNING }
            kv { data-dir = /data, peer.listen-urls = [], store.value-memory-bytes = 64KiB }
            kv.persistence.journal { segment-bytes = 1MiB, first-segment-bytes = 1MiB }
            """;
        var disk = new SimDisk(1) { Observer = RefuseToDeleteTheLog };
        var host = HostServices.Real with { Disk = disk, Clock = new ShortRepairWait() };
        var warnings = new Warnings();
        var node = await KvNode.StartAsync([Settings], new NodeMetrics(new MetricsRegistry()), host);
        try
        {
            node.System.EventStream.Subscribe(warnings, typeof(Warning));
            Assert.Equal(KvError.None, await node.PublishAsync());
            await KvNodeTests.PutAsync(node, "k", "value");
            for (var filler = 0; filler < 40; filler++)
            {
                await KvNodeTests.PutAsync(node, $"filler{filler}", new string('f', 10_000));
            }

            var current = await MakeUnreadableAsync(node, disk);
            Assert.Throws<LostValueException>(() => current.ReadValue());
        }
        finally
        {
            await node.DisposeAsync().AsTask().WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
        }

        Assert.Contains("stopping with a damaged file, so the next start may be refused: the repair has not finished", warnings.Texts);

        static void RefuseToDeleteTheLog(string path, string change, long offset, long bytes)
        {
            if (change == "delete" && path.EndsWith(".kvwal", StringComparison.Ordinal))
            {
                throw new IOException($"{path} cannot be deleted");
            }
        }
    }

    private static async Task<KeyVersion> MakeUnreadableAsync(KvNode node, SimDisk disk)
    {
        await Eventually.HoldsAsync(() => Current().InFile is not null);
        var current = Current();
        disk.MakeUnreadable(current.InFile!.Path, current.Place.Offset);
        return current;

        KeyVersion Current() => node.PublishedState.Current.Kv.Get("k"u8)!;
    }

    /// <summary>The real clock, on which a wait of 15 s ends early.</summary>
    private sealed class ShortRepairWait : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var due = dueTime == TimeSpan.FromSeconds(15) ? TimeSpan.FromMilliseconds(200) : dueTime;
            return base.CreateTimer(callback, state, due, period);
        }
    }

    /// <summary>Collects warnings on the caller's thread, because an actor could be stopped before it gets the last one.</summary>
    private sealed class Warnings : MinimalLogger
    {
        public ConcurrentQueue<string?> Texts { get; } = [];

        protected override void Log(object message) => Texts.Enqueue(((Warning)message).Message.ToString());
    }
}
