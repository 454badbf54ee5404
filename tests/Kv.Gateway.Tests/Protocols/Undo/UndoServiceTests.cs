using System.Text;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Undo;
using Kv.Gateway.Tests.Services;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Undo;

/// <summary>Tests the events between a preview and its writes on a real node, with a stand-in for the backup.</summary>
public sealed class UndoServiceTests(UndoServiceTests.SmallLimits node) : IClassFixture<UndoServiceTests.SmallLimits>
{
    private const int MaxRequestBytes = 4096;

    private readonly RevisionTimes _samples = new(10, 60_000);
    private readonly UnrestrictedCaller _caller = new(TestContext.Current.CancellationToken);
    private string _prefix = $"{Guid.NewGuid():N}/";
    private FakeBackup? _backup;
    private UndoService? _service;

    private UndoService Service =>
        _service ??= new UndoService(new StoreClient(() => node.Node, TimeProvider.System, CancellationToken.None), () => _samples, () => _backup);

    private UndoScope Scope => UndoScope.Create([Encoding.UTF8.GetBytes(_prefix)], [], isAll: false).Value!;

    private MvccRoot Keys => node.Node.PublishedState.Current.Kv;

    [Fact]
    public async Task Keys_that_change_after_the_preview_are_skipped_and_repeating_the_writes_changes_nothing()
    {
        var to = await PutAsync("old", "a", "b", "c", "d", "e", "f");
        await DeleteAsync("a", "b", "c", "d");
        await PutAsync("wrong", "e", "g", "h");
        var plan = await PlanAsync(to);
        await PutAsync("late", "b", "c", "f", "h");
        await DeleteAsync("c");

        Assert.Equal("Recreate a d, Revert e, Delete g, Changed b c h", await ApplyAsync(plan));
        Assert.Equal("a=old b=late d=old e=old f=late h=late", State());
        var revision = Keys.CurrentRevision;
        Assert.Equal("Recreate a d, Revert e, Delete g, Changed b c h", await ApplyAsync(plan));
        Assert.Equal(revision, Keys.CurrentRevision);
    }

    [Theory]
    [InlineData("/registry/pods/", "any", 6)]
    [InlineData("team/registry/pods/", "any", 6)]
    [InlineData("/own-prefix/pods/", "k8s\0", 6)]
    [InlineData("/own-prefix/secrets/", "k8s:enc:aescbc:v1:", 6)]
    [InlineData("/own-prefix/example.org/widgets/", "{\"apiVersion\":", 6)]
    [InlineData("/application/", "any", 2)]
    public async Task Each_object_of_kubernetes_gets_a_revision_of_its_own(string prefix, string start, int revisions)
    {
        _prefix = prefix;
        var to = await PutAsync($"{start}old", "a", "b", "c", "d");
        await DeleteAsync("a", "b");
        var before = await PutAsync($"{start}wrong", "c", "d", "e", "f");

        Assert.Equal("Recreate a b, Revert c d, Delete e f", await ApplyAsync(await PlanAsync(to)));
        Assert.Equal(revisions, Keys.CurrentRevision - before);
    }

    [Fact]
    public async Task Events_are_recreated_only_in_their_order_and_while_no_projection_has_offsets()
    {
        _prefix = "akka/";
        var to = await PutAsync("old", "events/a/1", "events/a/2", "projections/%epoch");
        await DeleteAsync("events/a/1");
        Assert.Matches("cannot keep the order", await RefusalAsync($"{to}"));

        await DeleteAsync("events/a/2");
        var plan = await PlanAsync(to);
        await PutAsync("new", "projections/sales/offset");
        Assert.Matches("cannot keep the order", await ApplyAsync(plan));
        await DeleteAsync("projections/sales/offset");
        Assert.Equal("Recreate events/a/1 events/a/2", await ApplyAsync(plan));
    }

    [Fact]
    public async Task A_lease_that_ends_during_the_undo_skips_only_its_keys()
    {
        var (kept, revoked) = (await GrantAsync(), await GrantAsync());
        foreach (var (key, lease) in new[] { ("a", kept), ("b", revoked), ("c", 0), ("d", revoked), ("e", revoked), ("f", 0) })
        {
            await node.Kv.PutAsync(new PutRequest { Key = B(_prefix + key), Value = B("old"), Lease = lease });
        }

        var to = Keys.CurrentRevision;
        _backup = new FakeBackup(Keys) { Opening = async () => await node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = revoked }) };
        await DeleteAsync("a", "b", "c", "d", "e", "f");
        var plan = await PlanAsync(to);
        await CompactAsync();

        Assert.Equal("Recreate a c f, LeaseGone b d e", await ApplyAsync(plan));
        Assert.Equal(kept, Keys.Get(Encoding.UTF8.GetBytes(_prefix + "a"))!.Lease.Value);
        Assert.False(_backup.IsOpen);

        async Task<long> GrantAsync() => (await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;
    }

    [Fact]
    public async Task A_value_that_fits_a_put_but_no_transaction_is_skipped()
    {
        await PutAsync(new string('x', MaxRequestBytes - 70), "a");
        var to = await PutAsync(new string('x', MaxRequestBytes - 200), "b", "c");
        await DeleteAsync("a", "b", "c");
        Assert.Equal("Recreate b c, TooLarge a", await ApplyAsync(await PlanAsync(to)));
    }

    [Fact]
    public async Task A_compacted_preview_is_applied_only_if_its_keys_are_unchanged()
    {
        var to = await PutAsync("old", "a", "b");
        _backup = new FakeBackup(Keys);
        await PutAsync("wrong", "a", "b");
        var outdated = await PlanAsync(to);
        await DeleteAsync("b");
        var plan = await PlanAsync(to);
        await node.Kv.PutAsync(new PutRequest { Key = B("other") });
        await CompactAsync();

        Assert.Contains("start the undo again", await ApplyAsync(outdated), StringComparison.Ordinal);
        Assert.Contains("not made in this cluster", await ApplyAsync(plan with { Cluster = 1 }), StringComparison.Ordinal);
        Assert.Equal("Recreate b, Revert a", await ApplyAsync(plan));
        Assert.Equal("a=old b=old", State());
    }

    [Fact]
    public async Task A_point_that_cannot_be_read_is_refused_with_its_cause()
    {
        var to = await PutAsync("old", "a");
        await DeleteAsync("a");
        await CompactAsync();
        Assert.Contains("has been compacted, and this member has no continuous backup", await RefusalAsync($"{to}"), StringComparison.Ordinal);
        Assert.Contains("does not exist yet", await RefusalAsync($"{to + 1000}"), StringComparison.Ordinal);
        Assert.Contains("in the future", await RefusalAsync("2999-01-01 00:00"), StringComparison.Ordinal);
        Assert.Contains("is not a revision", await RefusalAsync("yesterday"), StringComparison.Ordinal);
        _backup = new FakeBackup(Keys) { Opening = static () => throw new InvalidDataException("the object log/7 is missing") };
        Assert.Contains("the object log/7 is missing", await RefusalAsync($"{to}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_time_is_exact_with_a_backup_and_otherwise_a_recent_sample_with_a_note()
    {
        var (sampled, exact) = (await PutAsync("1", "a"), await PutAsync("2", "a"));
        var time = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() - 3_600_000;
        _samples.Add(new RevisionNote(sampled, time - 7000));
        _backup = new FakeBackup(Keys) { Since = time };

        var preview = (await PreviewAsync(RestorePoint.FormatTime(time))).Value!;
        Assert.Equal((exact, 0), (preview.Plan.To, preview.Notes.Count));
        preview = (await PreviewAsync(RestorePoint.FormatTime(time - 1000))).Value!;
        Assert.Equal(sampled, preview.Plan.To);
        Assert.Contains("up to 6 s before the requested time", Assert.Single(preview.Notes), StringComparison.Ordinal);

        _samples.Add(new RevisionNote(await PutAsync("3", "a"), time + 1000));     // the backup has a later time for this write
        preview = (await PreviewAsync(RestorePoint.FormatTime(time + 2000))).Value!;
        Assert.Equal(exact + 1, preview.Plan.To);
        Assert.Contains("uploaded late", Assert.Single(preview.Notes), StringComparison.Ordinal);

        _backup = null;
        Assert.Contains("no record of the revision", await RefusalAsync(RestorePoint.FormatTime(time + 600_000)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_a_few_undos_run_at_once()
    {
        var to = await PutAsync("old", "a");
        var opened = new TaskCompletionSource();
        _backup = new FakeBackup(Keys) { Opening = () => opened.Task };
        await DeleteAsync("a");
        await CompactAsync();
        var running = Enumerable.Range(0, UndoService.MaxRunning + 1).Select(_ => PreviewAsync($"{to}")).ToList();
        Assert.Equal(UndoErrorKind.Busy, Assert.IsType<UndoError>((await await Task.WhenAny(running)).Error).Kind);
        opened.SetResult();
        Assert.Equal(UndoService.MaxRunning, (await Task.WhenAll(running)).Count(static preview => preview is { Ok: true, Value.IsFromBackup: true }));
    }

    private Task<AdapterResult<UndoPreview>> PreviewAsync(string to) => Service.PreviewAsync(_caller, Scope, to, new UndoTally(0));

    private async Task<UndoPlan> PlanAsync(long to) => (await PreviewAsync($"{to}")).Value!.Plan;

    private async Task<string> RefusalAsync(string to) => Assert.IsType<UndoError>((await PreviewAsync(to)).Error).Message;

    /// <summary>Returns the keys by action, or the error.</summary>
    private async Task<string> ApplyAsync(UndoPlan plan)
    {
        var tally = new UndoTally(10);
        return (await Service.ApplyAsync(_caller, Scope, plan, tally)).Error?.ToString() ?? string.Join(", ", Enum.GetValues<UndoAction>()
            .Where(action => tally.CountOf(action) > 0)
            .Select(action => $"{action} {string.Join(' ', tally.KeysOf(action).Select(NameOf).Order(StringComparer.Ordinal))}"));
    }

    private string NameOf(byte[] key) => Encoding.UTF8.GetString(key)[_prefix.Length..];

    private string State() => string.Join(' ', Keys.LiveAt(KeyRange.Prefix(_prefix), long.MaxValue)
        .Select(version => $"{NameOf(version.Key)}={Encoding.UTF8.GetString(version.ReadValue().Span)}"));

    private async Task<long> PutAsync(string value, params string[] keys)
    {
        foreach (var key in keys)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B(_prefix + key), Value = B(value) });
        }

        return Keys.CurrentRevision;
    }

    private async Task DeleteAsync(params string[] keys)
    {
        foreach (var key in keys)
        {
            await node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B(_prefix + key) });
        }
    }

    private async Task CompactAsync() => await node.Kv.CompactAsync(new CompactionRequest { Revision = Keys.CurrentRevision, Physical = true });

    /// <summary>A node on which an undo of a few keys needs several transactions.</summary>
    public sealed class SmallLimits() : NodeHost("", "--max-txn-ops=4", $"--max-request-bytes={MaxRequestBytes}");

    /// <summary>A backup with one state, which was current from <see cref="Since"/> on.</summary>
    private sealed class FakeBackup(MvccRoot keys) : IPastStates
    {
        public long Since { get; init; }

        public Func<Task> Opening { get; init; } = static () => Task.CompletedTask;

        public bool IsOpen { get; private set; }

        public Task<long> FindRevisionAsync(long time, CancellationToken cancel) =>
            time >= Since ? Task.FromResult(keys.CurrentRevision) : throw new InvalidDataException("the backup begins later");

        public async Task<IPastState> OpenAsync(long revision, CancellationToken cancel)
        {
            await Opening();
            Assert.Equal(keys.CurrentRevision, revision);
            IsOpen = true;
            return new FakeState(keys, () => IsOpen = false);
        }
    }

    private sealed record FakeState(MvccRoot Keys, Action Disposed) : IPastState
    {
        public void Dispose() => Disposed();
    }
}
