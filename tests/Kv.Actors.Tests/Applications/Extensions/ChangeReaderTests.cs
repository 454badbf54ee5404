using System.Text;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

public class ChangeReaderTests
{
    private static readonly KeyRange _range = KeyRange.Prefix("b");

    private readonly MvccStore _store = new();
    private readonly SortedDictionary<long, string> _made = [];

    /// <summary>A transaction that puts or deletes a few keys.</summary>
    private void Write(params string[] keys)
    {
        var txn = _store.BeginTxn();
        foreach (var key in keys)
        {
            if (key.StartsWith('-'))
            {
                txn.DeleteRange(KeyRange.One(Encoding.UTF8.GetBytes(key[1..])));
            }
            else
            {
                txn.Put(Encoding.UTF8.GetBytes(key), "v"u8.ToArray(), LeaseId.None);
            }
        }

        txn.End();
        var root = _store.Publish();
        var slice = root.ReadHistory(root.CurrentRevision, 1, 1);
        if (slice.Count > 0 && !_made.ContainsKey(root.CurrentRevision))
        {
            _made[root.CurrentRevision] = string.Join(
                ' ', slice.Where(static change => _range.Contains(change.Key))
                    .Select(static change => (change.IsTombstone ? "-" : "") + Encoding.UTF8.GetString(change.Key)));
        }
    }

    private static string Text(KvChanges changes) => string.Join(' ', changes.Items.Select(static change => (change.IsDelete ? "-" : "") + change.Key));

    [Fact]
    public void Changes_arrive_by_revision_with_previous_values()
    {
        Write("a", "b1", "b2");
        Write("a");
        Write("-b1", "c");
        var root = _store.Publish();
        var (found, next) = ChangeReader.Read(root, _range, 1);
        var first = Assert.IsType<KvChanges>(found);
        Assert.Equal((2, "b1 b2", 3), (first.Revision, Text(first), next));
        Assert.Null(first.Items[0].Previous);
        (found, next) = ChangeReader.Read(root, _range, next);
        var second = Assert.IsType<KvChanges>(found);
        Assert.Equal((4, "-b1", 5), (second.Revision, Text(second), next));
        Assert.Equal("v", second.Items[0].Previous!.Value.Value.ToString());
        Assert.Equal((null, 5), ChangeReader.Read(root, _range, next));
        Assert.Equal((null, 9), ChangeReader.Read(root, _range, 9));
    }

    [Fact]
    public void A_compaction_is_reported_with_the_state_to_resume_from()
    {
        for (var i = 0; i < 8; i++)
        {
            Write($"b{i}");
        }

        _store.Compact(6);
        while (_store.CompactStep())
        {
        }

        var root = _store.Publish();
        var (found, next) = ChangeReader.Read(root, _range, 3);
        var gap = Assert.IsType<KvCompacted>(found);
        Assert.Equal((3, 9, 10), (gap.From, gap.State.Revision, next));
        Assert.Equal(8, gap.State.Count(_range));
        Assert.Equal(6, Assert.IsType<KvChanges>(ChangeReader.Read(root, _range, 6).Found).Revision);
    }

    /// <summary>Otherwise a compaction directly after a write would hide that write from an audit trail that never lagged.</summary>
    [Fact]
    public void A_reader_that_keeps_up_gets_changes_made_and_compacted_in_one_batch()
    {
        Write("a");
        Write("b1");
        Write("b1");
        _store.Compact(4);
        var (found, next) = ChangeReader.Read(_store.Publish(), _range, 3);
        Assert.Equal((3, 4), (Assert.IsType<KvChanges>(found).Revision, next));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_reader_is_told_of_every_gap(int seed)
    {
        var random = new Prng((ulong)seed);
        var next = 2L;
        for (var round = 0; round < 3000; round++)
        {
            Write(
                [.. Enumerable.Range(0, random.NextInt(1, 4)).Select(_ => $"{(random.NextBool(0.2) ? "-" : "")}{"abc"[random.NextInt(3)]}{random.NextInt(5)}")
                    .DistinctBy(static key => key.TrimStart('-'))]);
            if (random.NextBool(0.02))
            {
                _store.Compact(_store.Publish().CurrentRevision - random.NextInt(20));
            }

            if (random.NextBool(0.3))
            {
                _store.CompactStep(random.NextInt(1, 50));
            }

            var root = _store.Publish();
            for (var reads = random.NextInt(6); reads > 0 && next <= root.CurrentRevision; reads--)
            {
                var from = next;
                (var found, next) = ChangeReader.Read(root, _range, from);
                var expected = _made.FirstOrDefault(made => made.Key >= from && made.Value.Length > 0);
                switch (found)
                {
                    case KvChanges changes:
                        Assert.True(
                            (changes.Revision, Text(changes)) == (expected.Key, expected.Value),
                            $"seed {seed}, from {from}: {changes.Revision} {Text(changes)}, not {expected}");
                        break;
                    case KvCompacted gap:
                        Assert.True(from < root.CompactRevision && gap.From == from && next == root.CurrentRevision + 1, $"seed {seed}, from {from}");
                        break;
                    default:
                        Assert.True(expected.Key == 0, $"seed {seed}, from {from}: nothing, not {expected}");
                        break;
                }
            }
        }
    }
}
