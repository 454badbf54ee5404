using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Checkpoint;

/// <summary>Tests a snapshot that is sent from one disk to another in chunks while it is being written.</summary>
public sealed class SnapshotFileTests
{
    private const string Sent = "/snap/0000000000000009-0000000000000002.kvsnap.tmp", Part = "/snap/aa.kvsnap.part",
        Received = "/snap/0000000000000009-0000000000000002.kvsnap";

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_snapshot_sent_while_it_is_written_arrives_intact_despite_chunking_and_interruptions(int seed)
    {
        var random = new Random(seed);
        var records = Enumerable.Range(0, random.Next(0, 3000))
            .Select(i => (Key: BitConverter.GetBytes(i).Reverse().ToArray(), Value: new byte[random.Next(0, 900)])).ToList();
        records.ForEach(record => random.NextBytes(record.Value));
        var (here, there) = (NewDisk(seed), NewDisk(seed + 100));
        var part = IncomingSnapshotFile.Open(there, Part);
        var outgoing = OutgoingSnapshotFile.Create(here, Sent);
        var grown = 0;
        void Send()
        {
            while (part.Offset < outgoing.Body.Bytes)
            {
                part.Append(outgoing.Read(part.Offset, (int)Math.Min(random.Next(1, 100_000), outgoing.Body.Bytes - part.Offset)));
                if (random.Next(10) == 0)
                {
                    part.Dispose();
                    part = IncomingSnapshotFile.Open(there, Part);     // a partial page is discarded and sent again
                }
            }
        }

        outgoing.Write(
            writer => Write(writer, records),
            () =>
            {
                grown++;
                Assert.False(outgoing.Body.IsWhole);
                Send();
            });
        Assert.True(grown > 0, $"seed {seed}");
        Send();
        Assert.True(part.Finish(outgoing.Tail.Span), $"seed {seed}");
        part.Sync();
        part.Dispose();
        outgoing.Release();
        there.Rename(Part, Received);
        Assert.Equal(here.ReadAll(Sent), there.ReadAll(Received));
        using var reader = SnapshotFile.Open(there, Received);
        var bucket = reader.Bucket("key"u8)!;
        Assert.All(records, record => Assert.Equal(record.Value, reader.Get(bucket, record.Key)));
    }

    /// <summary>Otherwise a sender could combine the completion flag with an earlier length, and send the tail too early.</summary>
    [Fact]
    public void A_complete_image_exposes_its_whole_body()
    {
        var disk = NewDisk(5);
        for (var i = 0; i < 100; i++)
        {
            var outgoing = OutgoingSnapshotFile.Create(disk, Sent);
            (long Bytes, bool IsWhole) seen = default;
            var reader = new Thread(() =>
            {
                while (!seen.IsWhole)
                {
                    seen = outgoing.Body;
                }
            });
            reader.Start();
            outgoing.Write(static writer => Write(writer, [([1], new byte[20_000])]), static () => { });
            reader.Join();
            Assert.Equal(outgoing.Body, seen);
        }
    }

    /// <summary>If the system writes a gigabyte at once, the leader's log and all puts stall for two seconds.</summary>
    [Fact]
    public void An_outgoing_snapshot_reaches_the_sender_s_disk_in_small_steps()
    {
        var (waiting, most) = (0L, 0L);
        var disk = new SimDisk(6)
        {
            Observer = (_, what, _, bytes) =>
            {
                waiting = what == "sync" ? 0 : waiting + bytes;
                most = Math.Max(most, waiting);
            },
        };
        disk.CreateDirectory("/snap");
        var value = new byte[100_000];
        OutgoingSnapshotFile.Create(disk, Sent)
            .Write(writer => Write(writer, [.. Enumerable.Range(0, 100).Select(i => (new[] { (byte)i }, value))]), static () => { });
        Assert.True(disk.ReadAll(Sent).Length > 7 * SteadilySyncedStream.StepBytes);
        Assert.InRange(most, SteadilySyncedStream.StepBytes, SteadilySyncedStream.StepBytes + (512 << 10));
    }

    [Fact]
    public void A_partial_file_that_a_crash_left_with_its_tail_or_with_half_a_page_is_resumed()
    {
        var disk = NewDisk(1);
        var outgoing = WriteOutgoing(disk);
        foreach (var crash in (Action<IncomingSnapshotFile>[])[part => part.Finish(outgoing.Tail.Span), static part => part.Append(new byte[100])])
        {
            using (var part = IncomingSnapshotFile.Open(disk, Part))
            {
                part.Append(outgoing.Read(0, (int)outgoing.Body.Bytes));
                crash(part);
            }

            using (var part = IncomingSnapshotFile.Open(disk, Part))
            {
                Assert.Equal(outgoing.Body.Bytes, part.Offset);
                Assert.True(part.Finish(outgoing.Tail.Span));
            }

            SnapshotFile.Open(disk, Part).Dispose();
            disk.Delete(Part);
        }
    }

    [Fact]
    public void Data_that_differs_from_the_sent_snapshot_is_refused()
    {
        var disk = NewDisk(2);
        var outgoing = WriteOutgoing(disk);
        var (body, tail) = (outgoing.Read(0, (int)outgoing.Body.Bytes), outgoing.Tail.ToArray());
        for (var at = 0; at < body.Length; at += 501)
        {
            Assert.False(Arrives(Changed(body, at), tail), $"body {at}");
        }

        for (var at = 0; at < tail.Length; at += 7)
        {
            Assert.False(Arrives(body, Changed(tail, at)), $"tail {at}");
        }

        Assert.False(Arrives(body, tail[..^1]));
        Assert.False(Arrives(body[..^4096], tail));
        Assert.True(Arrives(body, tail));

        bool Arrives(byte[] sent, byte[] last)
        {
            if (disk.FileExists(Part))
            {
                disk.Delete(Part);
            }

            using var part = IncomingSnapshotFile.Open(disk, Part);
            part.Append(sent);
            return part.Finish(last);
        }
    }

    [Fact]
    public void A_received_snapshot_that_is_later_corrupted_is_refused_with_its_name()
    {
        var disk = NewDisk(3);
        WriteOutgoing(disk).Release();
        var whole = disk.ReadAll(Sent);
        for (var at = 0; at < whole.Length; at += 509)
        {
            Store(Changed(whole, at));
            Assert.Contains(Received, Assert.Throws<DamagedFileException>(() => SnapshotFile.Open(disk, Received)).Message, StringComparison.Ordinal);
        }

        Store(whole[..^1]);
        Assert.Throws<DamagedFileException>(() => SnapshotFile.Open(disk, Received));

        void Store(byte[] bytes)
        {
            if (disk.FileExists(Received))
            {
                disk.Delete(Received);
            }

            using var file = disk.Open(Received, DiskOpen.Create);
            file.Write(bytes, 0);
        }
    }

    [Fact]
    public void A_disk_that_fills_up_fails_the_image()
    {
        var disk = NewDisk(4);
        disk.CapacityBytes = 20_000;
        var outgoing = OutgoingSnapshotFile.Create(disk, Sent);
        Assert.ThrowsAny<IOException>(() => outgoing.Write(static writer => Write(writer, [([1], new byte[100_000])]), static () => { }));
        Assert.False(outgoing.Body.IsWhole);
    }

    private static SimDisk NewDisk(int seed)
    {
        var disk = new SimDisk(seed);
        disk.CreateDirectory("/snap");
        return disk;
    }

    private static OutgoingSnapshotFile WriteOutgoing(SimDisk disk)
    {
        var outgoing = OutgoingSnapshotFile.Create(disk, Sent);
        outgoing.Write(
            static writer => Write(writer, [.. Enumerable.Range(1, 40).Select(static i => ((byte[])[(byte)i], new byte[300 + i]))]), static () => { });
        return outgoing;
    }

    private static byte[] Changed(byte[] bytes, int at)
    {
        var changed = (byte[])bytes.Clone();
        changed[at] ^= 0x10;
        return changed;
    }

    private static void Write(BoltWriter writer, List<(byte[] Key, byte[] Value)> records)
    {
        writer.BeginBucket("key"u8);
        records.ForEach(record => writer.Add(record.Key, record.Value));
        writer.EndBucket();
    }
}
