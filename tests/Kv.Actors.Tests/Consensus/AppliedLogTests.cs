using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public class AppliedLogTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void It_holds_the_latest_consecutive_entries_within_its_size(int seed)
    {
        const int MaxBytes = 2 << 20;
        var (random, log, model) = (new Random(seed), new AppliedLog(MaxBytes), new Dictionary<ulong, byte[]>());
        for (var (step, index) = (0, 1UL); step < 600; step++, index += random.Next(100) == 0 ? 5UL : 1)
        {
            random.NextBytes(model[index] = new byte[random.Next(30) == 0 ? 300_000 : random.Next(20_000)]);
            log.Add(new Entry(1, index, EntryType.Normal, model[index]), revision: (long)index, time: step);
            if (random.Next(150) == 0)
            {
                var first = log.Range!.Value.First;
                log.Trim(index - 1);
                Assert.InRange(log.Range!.Value.First, first, index);
            }

            var next = log.Range!.Value.First;
            log.Read(next, (in entry, data) => entry.Index == next && data.SequenceEqual(model[next]) && ++next > 0);
            Assert.Equal(index + 1, next);
            Assert.InRange(log.Bytes, 1, MaxBytes);
            Assert.Null(log.FindLast(log.Range!.Value.First - 1, static _ => true));
        }
    }
}
