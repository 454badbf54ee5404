using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Watches;

public sealed class WatchTableTests
{
    private readonly Watcher _watcher = new();

    [Fact]
    public void A_watcher_gets_one_notification_and_keeps_only_its_lasting_watches()
    {
        var table = new WatchTable(1 << 20);
        Assert.All([WatchKinds.Data, WatchKinds.Children, WatchKinds.Persistent], kind => Assert.True(table.TryAdd(_watcher, "/a/b", kind)));
        Assert.All(["/", "/a"], path => Assert.True(table.TryAdd(_watcher, path, WatchKinds.Recursive)));

        table.Trigger(new TreeEvent.NodeChanged(EventType.Deleted, "/a/b", 5, default));
        table.Trigger(new TreeEvent.NodeChanged(EventType.ChildrenChanged, "/a", 6, default));
        table.Trigger(new TreeEvent.NodeChanged(EventType.Created, "/x", 7, default));

        Assert.Equal([5, 7], _watcher.Zxids);
        Assert.Equal(WatchKinds.Persistent, table.Find(_watcher, "/a/b"));
        table.Remove(_watcher);
        Assert.Equal((0, 0, 0), (table.Count, table.PathCount, table.WatcherCount));
    }

    [Fact]
    public void When_memory_is_used_up_only_the_watcher_with_many_watches_is_refused()
    {
        var table = new WatchTable(2 * WatchTable.ShareBytes);

        var added = Enumerable.Range(0, 10_000).TakeWhile(i => table.TryAdd(_watcher, $"/{i}", WatchKinds.Data)).Count();

        Assert.InRange(added, 300, 500);
        Assert.True(table.TryAdd(new Watcher(), "/other", WatchKinds.Data));
        table.Remove(_watcher);
        Assert.True(table.TryAdd(_watcher, "/again", WatchKinds.Data));
    }

    [Fact]
    public void A_watcher_with_an_account_may_use_the_free_memory_and_returns_it()
    {
        var memory = new MemoryAccount(new MemoryBudget(4 << 20), new ClientLimits(Watchers: 10));
        var watcher = new Watcher { Account = new ClientAccount(memory, "client") };
        var table = new WatchTable(maxBytes: 0);

        var added = Enumerable.Range(0, 10_000).TakeWhile(i => table.TryAdd(watcher, $"/{i}", WatchKinds.Data)).Count();

        Assert.InRange(added, 8000, 9000);
        table.Trigger(new TreeEvent.NodeChanged(EventType.Created, "/1", 5, default));
        Assert.Equal(added - 1, memory.CountOf(ClientResource.ZooKeeperWatches));
        table.Remove(watcher);
        Assert.Equal(0, memory.UsedBytes);
    }

    /// <summary>Otherwise clients can fill the heap while the account still has room.</summary>
    [Fact]
    public void Watches_allocate_less_than_they_are_charged_even_while_the_table_grows()
    {
        var table = new WatchTable(long.MaxValue);

        var allocated = Allocations.Of(() =>
        {
            table = new WatchTable(long.MaxValue);
            for (var i = 0; i < 85_000; i++)
            {
                table.TryAdd(_watcher, $"/{i:D6}", WatchKinds.Data);
            }
        });

        Assert.InRange(allocated, 1, table.Bytes);
    }

    [Fact]
    public void The_watchers_of_a_path_match_a_dictionary() => Assert.All(TestSeeds.Of(20, 1000), static seed =>
    {
        var random = new Random(seed);
        IWatcher[] all = [new Watcher(), new Watcher(), new Watcher()];
        WatchKinds[] kinds = [WatchKinds.None, WatchKinds.None, WatchKinds.Data, WatchKinds.Children, WatchKinds.Data | WatchKinds.Children];
        var model = all.ToDictionary(static watcher => watcher, static _ => WatchKinds.None);
        var watchers = new PathWatchers();
        for (var step = 0; step < 100; step++)
        {
            var changed = all[random.Next(all.Length)];
            model[changed] = kinds[random.Next(kinds.Length)];
            watchers[changed] = model[changed];

            Assert.All(all, watcher => Assert.Equal(model[watcher], watchers[watcher]));
            Assert.Equal(model.Values.All(static own => own == WatchKinds.None), watchers.IsEmpty);
            var found = watchers.With(WatchKinds.Data).OrderBy(watcher => Array.IndexOf(all, watcher));
            Assert.Equal(all.Where(watcher => model[watcher].HasFlag(WatchKinds.Data)), found);
        }
    });

    private sealed class Watcher : IWatcher
    {
        public List<long> Zxids { get; } = [];

        public ClientAccount? Account { get; init; }

        public Identities Identities => Identities.None;

        public bool MayRead(string path) => true;

        public void Notify(Notification notification) => Zxids.Add(notification.Zxid);
    }
}
