using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Undo;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Undo;

/// <summary>Tests which keys an undo writes, and how it packs them. Lease 1 and 2 exist, and lease 3 is gone. Keys are Latin-1.</summary>
public sealed class UndoPlannerTests
{
    private readonly MvccStore _store = new();

    [Theory]
    [InlineData("1", null, "Recreate")]
    [InlineData("1", "2", "Revert")]
    [InlineData("", "2", "Revert")]
    [InlineData(null, "2", "Delete")]
    [InlineData("1", "1", "")]
    [InlineData("1@1", null, "Recreate")]
    [InlineData("1@1", "1", "Revert")]
    [InlineData("1@1", "2@1", "Revert")]
    [InlineData("1@3", null, "LeaseGone")]
    [InlineData("1@3", "2", "LeaseGone")]
    [InlineData(null, "2@2", "Leased")]
    [InlineData("1", "2@2", "Leased")]
    [InlineData("1@1", "1@2", "Leased")]
    public void The_action_follows_from_the_values_and_leases_then_and_now(string? then, string? now, string expected)
    {
        var to = Set("k", then);
        Set("k", now);
        Assert.Equal(expected, string.Concat(Steps(Scope(["k"]), to).Select(static step => step.Action)));
    }

    [Theory]
    [InlineData("jobs/1", "v@1", "Released")]
    [InlineData("jobs/1", "v@2", "Recreate")]
    [InlineData("jobs/11", "v@1", "Recreate")]
    [InlineData("jobs/0", "v", "Recreate")]
    [InlineData("services/orders/1", "v@1", "Recreate")]
    public void A_released_lock_is_not_taken_again(string key, string then, string expected)
    {
        var to = Set(key, then);
        Set(key, null);
        Assert.Equal(expected, string.Concat(Steps(Scope([key]), to).Select(static step => step.Action)));
    }

    [Fact]
    public void Overlapping_prefixes_and_keys_select_each_key_once_in_order()
    {
        foreach (var key in (string[])["a", "a/1", "a/2/x", "ab", "b", "b1", "\xff", "\xff\xff\0"])
        {
            Set(key, "new");
        }

        Assert.Equal(["a/1", "a/2/x", "b", "\xff\xff\0"], Steps(Scope(["\xff\xff", "a/2/", "a/"], "b", "a/1"), 1).Select(static step => Text(step.Key)));
    }

    [Fact]
    public void The_keys_of_other_features_are_written_only_if_a_prefix_names_them()
    {
        foreach (var key in (string[])["\0v2/a", "akka/events/p/1", "app", "consul/kv/a", "consul/meta/a"])
        {
            Set(key, "new");
        }

        var scope = UndoScope.Create([Bytes("consul/kv/"), Bytes("a")], [], isAll: true).Value!;
        Assert.Equal("Reserved Reserved Delete Delete Reserved", string.Join(' ', Steps(scope, 1).Select(static step => step.Action)));
        Assert.True(scope.IsReserved(Bytes("kv-consumers/audit/position")));
        Assert.StartsWith("Keys under consul/", Assert.Single(scope.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_selection_or_prefix_is_refused()
    {
        Assert.False(UndoScope.Create([], [], isAll: false).Ok);
        Assert.False(UndoScope.Create([[]], [], isAll: false).Ok);
        Assert.False(UndoScope.Create([Bytes("a")], [[]], isAll: true).Ok);
    }

    [Theory]
    [InlineData(1, 2000)]
    [InlineData(2, 2000)]
    [InlineData(128, 2000)]
    [InlineData(128, 1_572_864)]
    public void Every_transaction_is_within_the_limits(int maxOps, int maxBytes)
    {
        var to = Enumerable.Range(0, 400).Max(i => Set($"k{i}", $"{new string('x', i * 37 % 900)}@1"));
        Write(static txn => txn.DeleteRange(KeyRange.All));
        var batches = new UndoBatches(maxOps, maxBytes).Pack(Steps(Scope(["k"]), to)).ToList();
        Assert.Equal(400, batches.Sum(static batch => batch.Count));
        Assert.All(batches.Select(UndoBatches.Txn), txn =>
        {
            Assert.Equal(KvError.None, RequestValidation.CheckTxn(txn, maxOps));
            Assert.InRange(txn.CalculateSize(), 1, maxBytes - 64);
        });
    }

    /// <summary>The model is a dictionary. The old state is read from the history, and from another store as from a backup.</summary>
    [Fact]
    public void After_the_steps_each_selected_key_has_its_old_state_unless_a_lease_prevents_it()
    {
        foreach (var seed in TestSeeds.Of(300, 20_000))
        {
            var (random, store, backup) = (new Prng((ulong)seed), new UndoPlannerTests(), new UndoPlannerTests());
            var (model, backupWrites) = (new Dictionary<string, string>(StringComparer.Ordinal), random.NextInt(40));
            var (old, to) = (new Dictionary<string, string>(model), 1L);
            for (var i = 1; i <= 60; i++)
            {
                var key = RandomKey(random);
                var state = random.NextBool(0.3) ? null : $"{random.NextInt(3)}{(random.NextBool(0.3) ? $"@{random.NextInt(1, 4)}" : "")}";
                var revision = store.Set(key, state);
                Assign(model, key, state);
                if (i <= backupWrites)
                {
                    backup.Set(key, state);
                    (old, to) = (new Dictionary<string, string>(model), revision);
                }
            }

            var (prefixes, single) = (new[] { RandomKey(random), RandomKey(random) }, RandomKey(random));
            var expected = new Dictionary<string, string>(model);
            foreach (var key in old.Keys.Union(model.Keys).Where(key => key == single || prefixes.Any(one => key.StartsWith(one, StringComparison.Ordinal))))
            {
                var (then, now) = (old.GetValueOrDefault(key), model.GetValueOrDefault(key));
                Assign(expected, key, LeaseOf(then) != 3 && (LeaseOf(now) == 0 || LeaseOf(now) == LeaseOf(then)) ? then : now);
            }

            var scope = Scope(prefixes, single);
            var steps = store.Steps(scope, to);
            var fromBackup = store.Steps(scope, to, backup._store.Publish());
            Assert.True(steps.Select(Line).SequenceEqual(fromBackup.Select(Line)), $"seed {seed}");
            foreach (var step in steps.Where(static step => step.IsWrite))
            {
                Assign(model, Text(step.Key), StateOf(step.Old));
                store.Set(Text(step.Key), StateOf(step.Old));
            }

            Assert.True(expected.Count == model.Count && !expected.Except(model).Any(), $"seed {seed}");
            Assert.False(store.Steps(scope, to).Any(static step => step.IsWrite), $"seed {seed}: a second undo writes keys");
        }

        static string Line(UndoStep step) => $"{step.Action} {Text(step.Key)} {StateOf(step.Old)}";
    }

    private static string RandomKey(Prng random) => string.Concat(Enumerable.Range(0, random.NextInt(1, 4)).Select(_ => "\0a\xff"[random.NextInt(3)]));

    private static void Assign(Dictionary<string, string> model, string key, string? state)
    {
        model.Remove(key);
        if (state is not null)
        {
            model.Add(key, state);
        }
    }

    private static int LeaseOf(string? state) => state is [.., '@', var lease] ? lease - '0' : 0;

    private static string? StateOf(KeyVersion? version) =>
        version is null ? null : $"{Text(version.ReadValue().Span)}{(version.Lease.IsNone ? "" : $"@{version.Lease.Value}")}";

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    private static UndoScope Scope(string[] prefixes, params string[] keys) =>
        UndoScope.Create([.. prefixes.Select(Bytes)], [.. keys.Select(Bytes)], isAll: false).Value!;

    /// <summary>Puts <c>VALUE</c> or <c>VALUE@LEASE</c>, or deletes the key for null. Returns the revision.</summary>
    private long Set(string key, string? state) => state is null
        ? Write(txn => txn.DeleteRange(KeyRange.One(Bytes(key))))
        : Write(txn => txn.Put(Bytes(key), Bytes(state.Split('@')[0]), new LeaseId(LeaseOf(state))));

    private long Write(Action<MvccStore.WriteTxn> change)
    {
        var txn = _store.BeginTxn();
        change(txn);
        return txn.End();
    }

    private List<UndoStep> Steps(UndoScope scope, long to, MvccRoot? backup = null)
    {
        var root = _store.Publish();
        var planner = new UndoPlanner(scope, new KeysAt(backup ?? root, to), new KeysAt(root, root.CurrentRevision), static lease => lease.Value != 3);
        return [.. planner.Steps(CancellationToken.None)];
    }
}
