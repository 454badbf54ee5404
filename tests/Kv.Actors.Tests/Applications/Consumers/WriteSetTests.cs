using Kv.Actors.Consumers;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Consumers;

public sealed class WriteSetTests
{
    private static readonly byte[][] _keys = [[0], [0, 0], [1], [1, 0], [1, 1], [2], [255], [255, 255]];

    [Fact]
    public void Merged_writes_have_the_effect_of_their_sequence_and_touch_no_put_key_twice()
    {
        for (var seed = 1UL; seed <= 2000; seed++)
        {
            var random = new Prng(seed);
            var expected = _keys.ToDictionary(Convert.ToHexString, static _ => (byte?)0);
            var batch = new WriteSet();
            for (byte change = 1; change < 5; change++)
            {
                var own = new WriteSet();
                for (var count = random.NextInt(4); count > 0; count--)
                {
                    Write(random, own, expected, change);
                }

                batch.Add(own);
            }

            var write = batch.ToWrite();
            foreach (var key in _keys)
            {
                var isDeleted = write.Deletes.Exists(deleted => new KeyRange(deleted.From, deleted.End).Contains(key));
                var put = write.Puts.Where(put => put.Key.SequenceEqual(key)).Select(static put => (byte?)put.Value.Span[0]).SingleOrDefault();
                var known = batch.Find(key) is { } found ? found.Value?.Span[0] : 0;
                Assert.False(isDeleted && put is not null, $"seed {seed}");
                Assert.True(expected[Convert.ToHexString(key)] == (isDeleted ? null : put ?? 0), $"seed {seed}");
                Assert.True(expected[Convert.ToHexString(key)] == known, $"seed {seed}");
            }
        }
    }

    [Fact]
    public void A_read_of_an_earlier_change_s_write_becomes_a_condition_only_if_that_write_is_committed_first()
    {
        var batch = new WriteSet();
        batch.Set([1], new byte[1]);
        batch.Set([2], null);
        var together = new WriteSet();
        var apart = new WriteSet();
        foreach (var later in (WriteSet[])[together, apart])
        {
            later.NoteRead([1], batch.Find([1]));
            later.NoteRead([2], batch.Find([2]));
        }

        batch.Add(together);
        apart.Committed(revision: 9);

        Assert.Empty(batch.ToWrite().Conditions);
        Assert.Equal([9L, 0L], apart.ToWrite().Conditions.Select(static condition => condition.ModRevision));
    }

    private static void Write(Prng random, WriteSet writes, Dictionary<string, byte?> expected, byte value)
    {
        var key = _keys[random.NextInt(_keys.Length)];
        if (random.NextBool(0.5))
        {
            writes.Set(key, new[] { value });
            expected[Convert.ToHexString(key)] = value;
            return;
        }

        var end = random.NextBool(0.3) ? [] : _keys[random.NextInt(_keys.Length)];
        writes.Delete(key, end);
        foreach (var deleted in _keys.Where(other => new KeyRange(key, end).Contains(other)))
        {
            expected[Convert.ToHexString(deleted)] = null;
        }
    }
}
