using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class RevisionTimesFileTests
{
    private const string Path = "data/member/kvactors-times";
    private const int Keeps = 50;

    private static readonly ClusterId _cluster = new(0x1122334455667788);

    private readonly SimDisk _disk = new(1);

    public RevisionTimesFileTests() => _disk.CreateDirectory("data/member");

    [Fact]
    public void Notes_are_there_after_a_restart_and_the_file_stays_small()
    {
        var (file, times) = Open();
        Write(file, times, 1, 500);
        var again = Open().Times;
        Assert.Equal(times.Notes, again.Notes);
        Assert.InRange(SmallFile.Read(_disk, Path).Length, 1, 20 + (20 * 2 * Keeps));
    }

    /// <summary>Later releases read what this one writes.</summary>
    [Fact]
    public void The_format_is_pinned()
    {
        var bytes = RevisionTimesFile.Encode(_cluster, [new RevisionNote(5, 1_766_530_800_000)], out _);
        Assert.Equal("6B7674696D65730188776655443322117B2AB091" + "050000000000000080D9704D9B010000E7708F17", Convert.ToHexString(bytes));
    }

    [Fact]
    public void A_full_disk_stops_nothing_and_the_next_note_repairs_the_file()
    {
        var (file, times) = Open();
        Write(file, times, 1, 5);
        _disk.FailAt = _disk.Operations + 1;
        Assert.ThrowsAny<IOException>(() => Write(file, times, 6, 1));
        _disk.FailAt = long.MaxValue;
        Write(file, times, 7, 1);
        Assert.Equal([1L, 2, 3, 4, 5, 7], Open().Times.Notes.Select(static note => note.Revision));
    }

    [Fact]
    public void A_damaged_or_foreign_file_is_set_aside_and_recreated()
    {
        var (file, times) = Open();
        Write(file, times, 1, 40);
        var whole = SmallFile.Read(_disk, Path);
        foreach (var (change, kept) in new (Func<byte[], byte[]>, int)[]
        {
            (static bytes => [.. bytes[..100], (byte)~bytes[100], .. bytes[101..]], 4),
            (static bytes => [.. "somebody else's notes"u8], 0),
            (static bytes => [.. bytes[..7], 2, .. bytes[8..]], 0),
            (bytes => RevisionTimesFile.Encode(new ClusterId(7), times.Notes, out _), 0),
        })
        {
            SmallFile.Write(_disk, Path, change(whole));
            var (begun, found) = Open();
            Assert.Equal(kept, found.Notes.Length);
            Assert.True(_disk.FileExists(Path + RevisionTimesFile.AsideSuffix));
            Write(begun, found, 100, 1);
            Assert.Equal(100, Open().Times.Last!.Value.Revision);
        }
    }

    /// <summary>However the bytes are damaged, the notes read are a prefix of those written.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(20261224)]
    public void No_bytes_make_it_read_a_note_that_was_never_written(ulong seed)
    {
        var random = new Prng(seed);
        var written = Enumerable.Range(0, 30).Select(static i => new RevisionNote(100 + i, 1000 + (10 * i))).ToList();
        for (var round = 0; round < 2000; round++)
        {
            var bytes = RevisionTimesFile.Encode(_cluster, written, out _);
            bytes = bytes[..random.NextInt(bytes.Length + 1)];
            for (var flips = random.NextInt(4); flips > 0 && bytes.Length > 0; flips--)
            {
                bytes[random.NextInt(bytes.Length)] ^= (byte)(1 << random.NextInt(8));
            }

            var read = new List<RevisionNote>();
            RevisionTimesFile.Parse(bytes, _cluster, read, out _);
            Assert.True(read.SequenceEqual(written.Take(read.Count)), $"seed {seed}, round {round}");
        }
    }

    private static void Write(RevisionTimesFile file, RevisionTimes times, long revision, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var note = new RevisionNote(revision + i, 1000 * (revision + i));
            times.Add(note);
            file.Append(note, times);
        }
    }

    private (RevisionTimesFile File, RevisionTimes Times) Open()
    {
        var (file, times) = (new RevisionTimesFile(_disk, Path, _cluster, Keeps), new RevisionTimes(Keeps, long.MaxValue));
        foreach (var note in file.Read(out _))
        {
            times.Add(note);
        }

        return (file, times);
    }
}
