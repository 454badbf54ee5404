using Kv.Actors.Model;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

public sealed class RevisionTimesTests
{
    private const long Gap = 60;

    [Fact]
    public void Each_revision_has_the_time_of_the_note_before_it_and_each_time_its_revision()
    {
        var times = Of((100, 1000), (108, 1010), (108, 1020), (109, 1030));
        Assert.Equal([null, 1000, 1000, 1020, 1030], new long[] { 100, 101, 108, 109, 110 }.Select(times.TimeOf));
        Assert.Equal([null, 100, 100, 108, 109], new long[] { 999, 1000, 1009, 1025, 5000 }.Select(at => times.At(at)?.Revision));
    }

    [Fact]
    public void Revisions_from_while_the_member_was_down_have_no_time() =>
        Assert.Null(Of((100, 1000), (200, 1000 + Gap + 1)).TimeOf(150));

    /// <summary>For an hour the clock was ahead, for a moment a day behind, and then right again.</summary>
    [Fact]
    public void A_clock_that_was_wrong_for_a_while_confuses_nothing()
    {
        var right = Enumerable.Range(0, 300).Select(static i => (Revision: 100L + i, At: 100_000L + (10 * i)));
        var times = Of(
            [.. right.Select(static note =>
                note.Revision switch { > 200 and < 220 => (note.Revision, note.At + 3600), 300 => (300L, note.At - 86400), _ => note })]);
        Assert.Equal(101_000 - 10, times.TimeOf(200));
        Assert.Equal(350, times.At(100_000 + 2500)?.Revision);
        Assert.Equal(102_990 - 10, times.TimeOf(399));

        times.Add(new RevisionNote(400, 101_500));             // set back for good
        Assert.Equal((249, 400), (times.At(101_499)!.Value.Revision, times.At(101_500)!.Value.Revision));
    }

    [Fact]
    public void An_abandoned_history_and_the_oldest_notes_are_forgotten()
    {
        var times = Of((100, 1000), (108, 1010), (104, 1020));
        Assert.Equal([100, 104], times.Notes.Select(static note => note.Revision));
        for (var i = 0; i < 2000; i++)
        {
            times.Add(new RevisionNote(200 + i, 2000 + i));
        }

        Assert.Equal((1000, 1200), (times.Notes.Length, times.First!.Value.Revision));
    }

    /// <summary>Whatever the clock did, the kept notes are in order, end with the newest, and are as many as a naive search finds.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(20261224)]
    public void The_largest_consistent_set_of_notes_is_kept(ulong seed)
    {
        var random = new Prng(seed);
        for (var round = 0; round < 200; round++)
        {
            var notes = Enumerable.Range(0, random.NextInt(1, 12)).Select(i => ((long)i, (long)random.NextInt(10))).ToArray();
            var times = Of(notes);
            var agreed = times.Agreed();
            var most = Enumerable.Range(0, 1 << (notes.Length - 1))
                .Select(chosen => notes.Where((_, i) => i == notes.Length - 1 || (chosen >> i & 1) == 1).Select(static note => note.Item2).ToList())
                .Where(static some => some.SequenceEqual(some.Order())).Max(static some => some.Count);
            Assert.True(
                agreed.Length == most && agreed.SequenceEqual(agreed.OrderBy(static note => note.At).ThenBy(static note => note.Revision))
                    && agreed[^1] == times.Last,
                $"seed {seed}, round {round}: {string.Join(' ', notes)}");
        }
    }

    private static RevisionTimes Of(params (long Revision, long At)[] notes)
    {
        var times = new RevisionTimes(1000, Gap);
        foreach (var (revision, at) in notes)
        {
            times.Add(new RevisionNote(revision, at));
        }

        return times;
    }
}
