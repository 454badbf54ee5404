using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Apply;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tests.Node;
using Kv.Actors.Undo;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Undo;

/// <summary>Tests undos that do not fit into a limit, and follows the advice of each message. The 300 deleted keys take 45,600 bytes of memory.</summary>
public sealed class UndoLimitTests : IAsyncDisposable
{
    private const string SmallMemory = "kv.store.key-memory-bytes = 80000", LargeMemory = "kv.store.key-memory-bytes = 150000";

    private readonly TestCluster _cluster = new();
    private readonly UnrestrictedCaller _caller = new(TestContext.Current.CancellationToken);
    private string _member = "a";
    private string _prefix = "app/";
    private IPastStates? _backup;

    private StoreRoot Root => _cluster[_member].PublishedState.Current;

    private UndoScope Scope => UndoScope.Create([Text(_prefix).ToByteArray()], [], isAll: false).Value!;

    private UndoService Service =>
        new(new StoreClient(() => _cluster[_member], TimeProvider.System, CancellationToken.None), static () => new RevisionTimes(10, 60_000), () => _backup);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("app/", "kv.store.key-memory-bytes", 80_000, "memory")]
    [InlineData("app/", "kv.store.quota-bytes", 260_000, "--quota-backend-bytes")]
    [InlineData("akka/snapshots/", "kv.events.quota-bytes", 130_000, "kv.events.quota-bytes")]
    public async Task It_is_refused_before_its_first_write_and_succeeds_with_the_advised_limit(string prefix, string setting, long bytes, string name)
    {
        _prefix = prefix;
        await _cluster.StartAsync("a", ["a"], more: $"{setting} = {bytes}");
        var to = await LoadAndDeleteAsync();

        var message = await RefusalAsync(to);

        Assert.Contains(name, message, StringComparison.Ordinal);
        Assert.DoesNotContain("etcdctl compact", message, StringComparison.Ordinal);
        await _cluster.StopAsync("a");
        await _cluster.StartAsync("a", ["a"], more: $"{setting} = {AdviceIn(message)}");
        await AssertUndoneAsync(to);
    }

    [Fact]
    public async Task A_tenants_quota_and_its_share_of_the_memory_are_named()
    {
        await _cluster.StartAsync("a", ["a"], more: "kv.store.key-memory-bytes = 115000");
        await EditAsync(new TenantEdit(TenantEdit.Add, "shop", ["app/"], QuotaBytes: 120_000));
        var to = await LoadAndDeleteAsync();

        var message = await RefusalAsync(to);
        Assert.Contains("quota of tenant shop", message, StringComparison.Ordinal);
        var quota = long.Parse(Regex.Match(message, @"kvactors tenant set shop --quota (\d+)").Groups[1].Value, CultureInfo.InvariantCulture);
        await EditAsync(new TenantEdit("set", "shop", QuotaBytes: quota));

        message = await RefusalAsync(to);
        Assert.Contains("share of tenant shop", message, StringComparison.Ordinal);
        Assert.DoesNotContain("quota", message, StringComparison.Ordinal);
        await _cluster.StopAsync("a");
        await _cluster.StartAsync("a", ["a"], more: $"kv.store.key-memory-bytes = {AdviceIn(message)}");
        await AssertUndoneAsync(to);
    }

    [Fact]
    public async Task The_limit_of_the_connected_majority_decides()
    {
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => _cluster.StartAsync(name, names, more: name == "c" ? SmallMemory : LargeMemory)));
        await _cluster.CaughtUpAsync();
        var to = await LoadAndDeleteAsync();
        _member = "c";
        Assert.Contains("may stop", Assert.Single((await PreviewAsync(to)).Notes), StringComparison.Ordinal);

        _member = "a";
        await _cluster.StopAsync("b");
        await _cluster.LeaderAsync();
        await Eventually.HoldsAsync(() => _cluster["a"].Peers.ConnectedSince(Root.Members.All.Single(static one => one.Name == "b").Id) is null);

        Assert.Contains("limit of member c", await RefusalAsync(to), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_compaction_is_advised_if_the_older_history_makes_enough_room()
    {
        await _cluster.StartAsync("a", ["a"], more: LargeMemory);
        await PutAsync("old/", keys: 400);
        await DeleteAsync("old/");
        var to = await LoadAndDeleteAsync();

        Assert.Contains($"etcdctl compact --physical {to}", await RefusalAsync(to), StringComparison.Ordinal);

        await ProposeAsync<CompactionResponse>(Compact(to, physical: true));
        await AssertUndoneAsync(to);
    }

    [Fact]
    public async Task A_store_that_has_filled_up_since_the_preview_is_not_written()
    {
        await _cluster.StartAsync("a", ["a"], more: LargeMemory);
        var preview = await PreviewAsync(await LoadAndDeleteAsync());
        Assert.Empty(preview.Notes);
        await PutAsync("other/", keys: 400);
        var tally = new UndoTally(0);

        var applied = await Service.ApplyAsync(_caller, Scope, preview.Plan, tally);

        Assert.Equal(0, tally.Writes);
        Assert.Contains("memory", Assert.IsType<UndoError>(applied.Error).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Repeating_an_undo_needs_no_room_for_the_keys_that_it_has_written()
    {
        await _cluster.StartAsync("a", ["a"], more: "kv.store.key-memory-bytes = 110000");
        var preview = await PreviewAsync(await LoadAndDeleteAsync());

        Assert.Null((await Service.ApplyAsync(_caller, Scope, preview.Plan, new UndoTally(0))).Error);
        Assert.Null((await Service.ApplyAsync(_caller, Scope, preview.Plan, new UndoTally(0))).Error);
    }

    [Fact]
    public async Task An_undo_from_the_backup_is_checked_too()
    {
        await _cluster.StartAsync("a", ["a"], more: SmallMemory);
        await PutAsync(_prefix, keys: 300);
        var old = Root.Kv;
        _backup = new Backup(old);
        await DeleteAsync(_prefix);
        await PutAsync("other/", keys: 1);
        await ProposeAsync<CompactionResponse>(Compact(Root.Kv.CurrentRevision, physical: true));
        Assert.Empty((await PreviewAsync(old.CurrentRevision)).Notes);
        await PutAsync("other/", keys: 300);

        Assert.Contains("memory", await RefusalAsync(old.CurrentRevision), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_alarm_refuses_an_undo_unless_it_only_deletes()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        var to = await LoadAndDeleteAsync();
        await PutAsync("other/", keys: 1);
        await ProposeAsync<AlarmResponse>(Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Nospace, node.Status.Self.Value));

        Assert.Contains("etcdctl alarm disarm", await RefusalAsync(to), StringComparison.Ordinal);

        _prefix = "other/";
        Assert.Null((await Service.ApplyAsync(_caller, Scope, (await PreviewAsync(to)).Plan, new UndoTally(0))).Error);
    }

    [Fact]
    public async Task A_limit_that_other_clients_reach_during_the_undo_is_named()
    {
        var node = await _cluster.StartAsync("a", ["a"], more: LargeMemory);
        var preview = await PreviewAsync(await LoadAndDeleteAsync());
        var tally = new UndoTally(0);
        node.ProposalObserver = new BeforeSecondWrite(() => PutAsync("other/", keys: 600));

        var applied = await Service.ApplyAsync(_caller, Scope, preview.Plan, tally);

        Assert.InRange(tally.Writes, 1, 299);
        var message = Assert.IsType<UndoError>(applied.Error).Message;
        Assert.Contains("kv.store.key-memory-bytes", message, StringComparison.Ordinal);
        Assert.DoesNotContain("quota", message, StringComparison.Ordinal);
    }

    private static string AdviceIn(string message) => Regex.Match(message, @"-bytes(?: = |=)(\d+)").Groups[1].Value;

    /// <summary>Checks that the preview warns, and that the undo then fails without a write. Returns the message.</summary>
    private async Task<string> RefusalAsync(long to)
    {
        var preview = await PreviewAsync(to);
        Assert.False(preview.Fits);
        var note = Assert.Single(preview.Notes.Except(Scope.Warnings));
        var revision = Root.Kv.CurrentRevision;
        var applied = await Service.ApplyAsync(_caller, Scope, preview.Plan, new UndoTally(0));
        Assert.Equal(note, Assert.IsType<UndoError>(applied.Error).Message);
        Assert.Equal(revision, Root.Kv.CurrentRevision);
        return note;
    }

    private async Task AssertUndoneAsync(long to)
    {
        var preview = await PreviewAsync(to);
        Assert.True(preview.Fits);
        Assert.Null((await Service.ApplyAsync(_caller, Scope, preview.Plan, new UndoTally(0))).Error);
        Assert.Equal(300, Root.Kv.Count(KeyRange.Prefix(_prefix)));
        await _cluster.PutAsync(_member, $"{_prefix}next", "v");
    }

    private async Task<UndoPreview> PreviewAsync(long to)
    {
        var preview = await Service.PreviewAsync(_caller, Scope, $"{to}", new UndoTally(0));
        Assert.Null(preview.Error);
        return preview.Value!;
    }

    private async Task<long> LoadAndDeleteAsync()
    {
        await PutAsync(_prefix, keys: 300);
        var to = Root.Kv.CurrentRevision;
        await DeleteAsync(_prefix);
        return to;
    }

    private Task PutAsync(string prefix, int keys)
    {
        var value = Text(new string('v', 200));
        var puts = Enumerable.Range(0, keys).Select(number => new RequestOp { RequestPut = new PutRequest { Key = Text($"{prefix}{number}"), Value = value } });
        return ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = new TxnRequest { Success = { puts } } });
    }

    private Task DeleteAsync(string prefix) => ProposeAsync<DeleteRangeResponseEncoder>(
        new InternalRaftRequest { DeleteRange = new DeleteRangeRequest { Key = Text(prefix), RangeEnd = Text($"{prefix[..^1]}0") } });

    private async Task ProposeAsync<T>(InternalRaftRequest request)
        where T : class => Assert.Equal(KvError.None, (await _cluster[_member].Setup.Proposer.ProposeOwnAsync<T>(request)).Error);

    private async Task EditAsync(TenantEdit edit) =>
        Assert.Null((await _cluster[_member].Tenants.Editor.EditAsync(edit, user: "", CancellationToken.None)).Value!.Problem);

    private sealed class BeforeSecondWrite(Func<Task> action) : IProposalObserver
    {
        private int _writes;

        public async Task<Outcome<T>> ObserveAsync<T>(InternalRaftRequest request, Func<Task<Outcome<T>>> propose)
            where T : class
        {
            if (++_writes == 2)
            {
                await action();
            }

            return await propose();
        }
    }

    /// <summary>A backup with one state.</summary>
    private sealed record Backup(MvccRoot Keys) : IPastStates, IPastState
    {
        public Task<long> FindRevisionAsync(long time, CancellationToken cancel) => Task.FromResult(Keys.CurrentRevision);

        public Task<IPastState> OpenAsync(long revision, CancellationToken cancel) => Task.FromResult<IPastState>(this);

        public void Dispose()
        {
        }
    }
}
