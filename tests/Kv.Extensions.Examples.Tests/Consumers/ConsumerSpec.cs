using System.Globalization;
using Kv.Client;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Consumers;

/// <summary>The behaviour that the consumers of extensions and of streams share.</summary>
public abstract class ConsumerSpec : ConsumerHarness
{
    private const int LargestValue = (3 << 19) - 100;

    private static readonly Plan _counter = new() { Handler = CountAsync };

    [Fact]
    public async Task A_stopped_consumer_continues_after_compactions_that_removed_none_of_its_changes()
    {
        await Store.PutAsync("in/early", "");
        var first = Start(new Plan());
        await PutAndWaitAsync("in/a");
        await first.StopAsync();
        await CompactAsync();
        await CompactAsync();
        await Store.DeleteAsync("in/a");
        await RestartMemberAsync();

        Start(new Plan());
        await PutAndWaitAsync("in/b");

        Assert.Equal("Put in/early, Put in/a, Delete in/a, Put in/b", GotText);
    }

    [Fact]
    public async Task A_compaction_during_a_slow_handler_is_no_gap()
    {
        var release = new TaskCompletionSource();
        Start(new Plan { Handler = (_, _) => release.Task });
        await Store.PutAsync("in/a", "");
        await Eventually.HoldsAsync(() => !Got.IsEmpty);
        await CompactAsync();
        release.SetResult();

        await PutAndWaitAsync("in/b");

        Assert.Equal("Put in/a, Put in/b", GotText);
    }

    [Fact]
    public async Task A_key_that_came_and_went_in_compacted_history_stops_the_consumer_until_its_position_is_deleted()
    {
        var first = Start(new Plan());
        await PutAndWaitAsync("in/a");
        await first.StopAsync();
        await Store.PutAsync("in/brief", "");
        await Store.DeleteAsync("in/brief");
        await CompactAsync();
        await CompactAsync();

        var stopped = Start(new Plan());
        var failure = await stopped.Failure.WaitAsync(Eventually.Limit);
        await stopped.StopAsync();
        await Store.DeleteAsync(failure.Split(' ')[^1].TrimEnd('.'));
        Start(new Plan());
        await PutAndWaitAsync("in/b");

        Assert.StartsWith("The consumer \"test\" has stopped, because it may have missed changes", failure, StringComparison.Ordinal);
        Assert.Equal("Put in/a, Put in/b", GotText);
    }

    [Fact]
    public async Task Periodic_compactions_of_an_idle_store_with_several_consumers_come_to_an_end()
    {
        foreach (var name in (string[])["one", "two", "all"])
        {
            Start(new Plan(name, Prefix: name == "all" ? "" : $"{name}/"));
            await PutAndWaitAsync($"{name}/key", name);
        }

        await Store.CompactAsync(await RevisionAsync());

        var revision = await RevisionAsync();
        await Store.CompactAsync(revision);

        Assert.Equal(revision, await RevisionAsync());
        Assert.DoesNotContain("kv-consumers", GotText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_a_gap_a_listing_of_many_pages_replaces_a_copy_and_continues_after_a_failure()
    {
        var fails = true;
        var copy = new Plan(ListAfterGap: true) { Handler = CopyAsync };
        var first = Start(copy);
        await PutAndWaitAsync("in/gone");
        await first.StopAsync();
        await Store.DeleteAsync("in/gone");
        await PutManyAsync(2500, valueBytes: 2000);
        await CompactAsync();

        var second = Start(copy);
        Assert.Contains("fails at the listed key in/01234: planted", await second.Failure.WaitAsync(Eventually.Limit), StringComparison.Ordinal);
        await second.StopAsync();
        await Store.PutAsync("in/02000", "changed during the listing");
        fails = false;
        Start(copy);
        await PutAndWaitAsync("in/last");

        var copies = await Store.ListAsync(KvRange.Prefix("copy/"));
        Assert.Equal((await Store.ListAsync(KvRange.Prefix("in/"))).Select(static entry => $"copy/{entry}"), copies.Select(static entry => $"{entry}"));
        Assert.All(copies, static entry => Assert.Equal(1, entry.Version));
        Assert.Single(Got, static change => change.Kind == "Reset");
        Assert.Equal(["in/gone", "in/02000", "in/last"], Got.Where(static change => change.Kind == "Put").Select(static change => change.Key));

        Task CopyAsync(Change change, Writes writes)
        {
            if (change.Kind == "Reset")
            {
                writes.DeletePrefix("copy/");
            }
            else
            {
                writes.Put($"copy/{change.Key}", change.Value);
            }

            return fails && change.Key == "in/01234" ? throw new InvalidOperationException("planted") : Task.CompletedTask;
        }
    }

    [Fact]
    public async Task A_new_consumer_of_a_compacted_store_begins_with_the_oldest_change_or_with_a_listing()
    {
        await Store.PutAsync("in/old", "");
        await CompactAsync();
        await Store.PutAsync("in/recent", "");
        Start(new Plan());
        await PutAndWaitAsync("in/new");
        Assert.Equal("Put in/recent, Put in/new", GotText);
        Got.Clear();

        Start(new Plan("listing", IncludeExisting: true));

        await Eventually.HoldsAsync(() => GotText == "Reset, Listed in/new, Listed in/old, Listed in/recent", () => GotText);
    }

    [Fact]
    public async Task A_large_transaction_is_counted_exactly_once_although_the_handler_throws_in_its_middle()
    {
        await PutManyAsync(3000);
        await Store.DeleteAsync(KvRange.Prefix("in/"));
        var failing = Start(_counter with { Handler = CountOrThrowAsync });

        var failure = await failing.Failure.WaitAsync(Eventually.Limit);
        await UntilValueAsync("count", "4500");
        await failing.StopAsync();
        Start(_counter);

        Assert.Matches(@"fails at the change of in/01500 at revision \d+: planted$", failure);
        await PutAndWaitAsync("in/last");
        await UntilValueAsync("count", "6001");

        static async Task CountOrThrowAsync(Change change, Writes writes)
        {
            await CountAsync(change, writes);
            if (change is { Kind: "Delete", Key: "in/01500" })
            {
                throw new InvalidOperationException("planted");
            }
        }
    }

    [Fact]
    public async Task The_largest_values_arrive_whole_and_a_write_that_cannot_fit_is_named()
    {
        var value = new byte[LargestValue];
        new Random(1).NextBytes(value);
        var sizes = (int[])[10, 1 << 20, 1 << 20, 1 << 20, 1 << 20, 1 << 20, 10, LargestValue, 10];
        for (var i = 0; i < sizes.Length; i++)
        {
            await Store.PutAsync($"in/{i}", value.AsMemory(0, sizes[i]));
        }

        var copier = Start(new Plan { Handler = static (change, writes) => Task.Run(() => writes.Put($"copy/{change.Key}", change.Value)) });

        Assert.Matches("(?i)cannot commit its writes for the change of in/7 at revision 9: .*too ?large", await copier.Failure.WaitAsync(Eventually.Limit));
        Assert.Equal(7, await Store.CountAsync(KvRange.Prefix("copy/")));
        Assert.All(Got, change => Assert.True(change.Value.Span.SequenceEqual(value.AsSpan(0, sizes[change.Revision - 2]))));
    }

    [Fact]
    public async Task An_instance_that_has_lost_its_owner_key_commits_nothing_and_the_other_takes_over()
    {
        var release = new TaskCompletionSource();
        var finished = new TaskCompletionSource();
        Start(new Plan { Handler = WriteLateAsync });
        await Store.PutAsync("in/a", "");
        await Eventually.HoldsAsync(() => !Got.IsEmpty);
        Start(_counter);

        await Store.PutAsync("kv-consumers/test/owner", "without a lease");
        await UntilValueAsync("count", "1");
        release.SetResult();
        await finished.Task;
        await PutAndWaitAsync("in/b");

        Assert.Equal("2", $"{(await Store.GetAsync("count"))?.Value}");
        Assert.Null(await Store.GetAsync("late"));

        async Task WriteLateAsync(Change change, Writes writes)
        {
            if (finished.Task.IsCompleted || Got.Count > 1)
            {
                await CountAsync(change, writes);
                return;
            }

            await release.Task;
            writes.PutText("late", "");
            finished.SetResult();
        }
    }

    [Fact]
    public async Task A_waiting_handler_is_cancelled_when_the_position_is_deleted_although_a_callback_throws()
    {
        Start(new Plan { Handler = WaitOnceAsync });
        await Store.PutAsync("in/a", "");
        await Eventually.HoldsAsync(() => !Got.IsEmpty);

        await Store.DeleteAsync("kv-consumers/test/position");
        await PutAndWaitAsync("in/b");

        Assert.Equal("Put in/a, Put in/a, Put in/b", GotText);

        Task WaitOnceAsync(Change change, Writes writes)
        {
            writes.Ended.Register(static () => throw new FormatException("planted"));
            return Got.Count == 1 ? new TaskCompletionSource().Task.WaitAsync(writes.Ended) : Task.CompletedTask;
        }
    }

    [Fact]
    public async Task A_change_is_handled_again_if_another_client_writes_a_key_that_the_handler_has_read()
    {
        Start(new Plan { Handler = CountAndInterfereAsync });

        await PutAndWaitAsync("in/a");

        Assert.Equal("101", $"{(await Store.GetAsync("count"))?.Value}");

        async Task CountAndInterfereAsync(Change change, Writes writes)
        {
            await CountAsync(change, writes);
            await Store.TryPutAsync("count", "100", seenRevision: 0);
        }
    }

    [Theory]
    [InlineData("""{"format":1,"start":"b3RoZXIv","end":"b3RoZXIw","next":1,"handled":0}""", "belongs to another range")]
    [InlineData("""{"format":1,"start":"aW4v","end":"aW4w","next":900,"handled":0}""", "names revision 900, which is not one of this store")]
    [InlineData("""{"format":2}""", "has format 2, which needs a later release")]
    [InlineData("17", "cannot be read")]
    public async Task A_position_that_cannot_be_used_is_named_and_kept(string position, string problem)
    {
        await Store.PutAsync("kv-consumers/test/position", position);

        var failure = await Start(new Plan()).Failure.WaitAsync(Eventually.Limit);

        Assert.Contains($"its position {problem}", failure, StringComparison.Ordinal);
        await CompactAsync();
        Assert.Equal(position, $"{(await Store.GetAsync("kv-consumers/test/position"))?.Value}");
    }

    [Fact]
    public async Task An_instance_with_the_name_of_a_running_consumer_of_another_range_fails_instead_of_waiting()
    {
        Start(new Plan());
        await PutAndWaitAsync("in/a");

        var failure = await Start(new Plan(Prefix: "other/")).Failure.WaitAsync(Eventually.Limit);

        Assert.EndsWith("belongs to another range. Give each range its own name.", failure, StringComparison.Ordinal);
    }

    /// <summary>These values may never change.</summary>
    [Theory]
    [InlineData("""{"format":1,"start":"aW4v","end":"aW4w","next":2,"handled":1}""", "Put in/b, Put in/c")]
    [InlineData("""{"format":1,"start":"aW4v","end":"aW4w","next":3,"handled":0,"listFrom":"aW4vYQA="}""", "Listed in/b, Put in/c")]
    [InlineData("""{"format":1,"start":"aW4v","end":"aW4w","next":3,"handled":0,"listFrom":""}""", "Reset, Listed in/a, Listed in/b, Put in/c")]
    public async Task A_stored_position_of_format_1_is_continued(string position, string expected)
    {
        await Store.Transaction().Then(KvOperation.Put("in/a", ""), KvOperation.Put("in/b", "")).CommitAsync();
        await Store.PutAsync("kv-consumers/test/position", position);

        Start(new Plan());
        await PutAndWaitAsync("in/c");

        Assert.Equal(expected, GotText);
    }

    protected static async Task CountAsync(Change change, Writes writes)
    {
        ArgumentNullException.ThrowIfNull(writes);
        var count = int.Parse(await writes.GetAsync("count") ?? "0", CultureInfo.InvariantCulture);
        writes.PutText("count", $"{count + 1}");
    }
}
