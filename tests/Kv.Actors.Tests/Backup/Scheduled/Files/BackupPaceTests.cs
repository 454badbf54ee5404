using Kv.Actors.Backups;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Backups;

/// <summary>Tests that a backup yields only to a busy store.</summary>
public sealed class BackupPaceTests
{
    [Theory]
    [InlineData(100, 1000, 400)]
    [InlineData(100, 10, 0)]
    [InlineData(1, 1000, 0)]
    [InlineData(60_000, 1_000_000, 5000)]
    public void Under_write_load_it_pauses_four_times_as_long_as_it_worked(int workedMs, ulong entries, int restMs)
    {
        var (clock, index) = (new FakeTimeProvider(), 7UL);
        var pace = new BackupPace(clock, () => index);
        clock.Advance(TimeSpan.FromMilliseconds(workedMs));
        index += entries;
        Assert.Equal(TimeSpan.FromMilliseconds(restMs), pace.Due());
    }
}
