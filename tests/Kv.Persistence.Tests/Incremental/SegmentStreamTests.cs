using System.Buffers.Binary;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Incremental;

/// <summary>Tests <see cref="OutgoingSegments"/> and <see cref="IncomingSegments"/> together.</summary>
public sealed class SegmentStreamTests : IDisposable
{
    private static readonly string _partial = $"/snap/{ReceivedManifest.NameOf(9, 1, isComplete: false)}";
    private static readonly string _complete = $"/snap/{ReceivedManifest.NameOf(9, 1, isComplete: true)}";
    private readonly SegmentFixture _sender = new();
    private readonly List<SegmentInfo> _segments;
    private readonly string _manifest;
    private readonly OutgoingSegments _stream;

    public SegmentStreamTests()
    {
        _segments = [_sender.Write(2, 3000), _sender.Write(3, 10), _sender.Write(4, 3000)];
        _manifest = _sender.WriteManifest(1, [.. _segments]);
        using var file = _sender.Disk.Open(_manifest, DiskOpen.Read);
        _stream = new OutgoingSegments(_sender.Files, file, _segments);
    }

    private long SegmentsAt => _stream.Bytes - _segments.Sum(static segment => segment.Bytes);

    public void Dispose() => _stream.Dispose();

    [Fact]
    public void The_stream_is_the_manifests_length_the_manifest_and_the_segments_even_after_they_are_deleted()
    {
        var (length, manifest) = (new byte[4], _sender.Disk.ReadAll(_manifest));
        BinaryPrimitives.WriteInt32LittleEndian(length, manifest.Length);
        byte[] expected = [.. length, .. manifest, .. _segments.SelectMany(segment => _sender.Disk.ReadAll(_sender.Files.PathOf(segment)))];
        _sender.Disk.Delete(_manifest);
        _sender.Files.EndCheckpoint();
        Assert.Empty(_sender.Disk.List("/snap"));
        Assert.Equal(expected, _stream.Read(0, (int)_stream.Bytes));
        Assert.Equal("0000000000000009-0000000000000001.incoming.manifest", Path.GetFileName(_partial));
        Assert.Equal("0000000000000009-0000000000000001.received.manifest", Path.GetFileName(_complete));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(1000)]
    [InlineData(1 << 20)]
    public void Chunks_of_any_size_arrive_as_the_same_files(int chunkBytes)
    {
        var receiver = new SegmentFixture();
        Assert.Equal(_stream.Bytes, Transfer(receiver, chunkBytes));
        AssertReceived(receiver);
    }

    [Fact]
    public void An_intact_segment_is_skipped_and_a_damaged_one_is_replaced()
    {
        var receiver = new SegmentFixture();
        receiver.WriteManifest(1, receiver.Write(2, 3000), receiver.Write(4, 3000));
        receiver.Files.EndCheckpoint();
        Flip(receiver, _segments[2]);
        Assert.InRange(Transfer(receiver, 100), 0, _stream.Bytes - _segments[0].Bytes + 100);
        AssertReceived(receiver);
    }

    /// <summary>Regression: a file that fitted into the damaged chunk was taken from that chunk three times, which ended the transfer.</summary>
    [Theory]
    [InlineData(1000)]
    [InlineData(1 << 20)]
    public void A_file_with_a_damaged_chunk_is_requested_again(int chunkBytes)
    {
        foreach (var at in (long[])[0, 5000, SegmentsAt + 100, SegmentsAt + _segments[0].Bytes + 10, _stream.Bytes - 1])
        {
            var (receiver, isDamaged) = (new SegmentFixture(), false);
            Transfer(receiver, chunkBytes, (offset, chunk) =>
            {
                if (!isDamaged && at >= offset && at < offset + chunk.Length)
                {
                    chunk[at - offset] ^= 1;
                    isDamaged = true;
                }

                return chunk;
            });
            Assert.True(isDamaged);
            AssertReceived(receiver);
        }
    }

    [Fact]
    public void A_malformed_stream_is_refused_with_an_io_error_or_arrives_intact()
    {
        var (arrived, refused) = (0, 0);
        foreach (var seed in TestSeeds.Of(200, 20_000))
        {
            var (random, receiver) = (new Random(seed), new SegmentFixture());
            var failure = Record.Exception(() => Transfer(receiver, random.Next(500, 9000), (offset, chunk) =>
                offset == 0 && random.Next(4) == 0 ? [.. SegmentFixture.Mutate(chunk[..8], random), .. chunk[8..]]
                : chunk.Length > 8 && random.Next(3) == 0 ? SegmentFixture.Mutate(chunk, random)
                : chunk));
            Assert.True(failure is null or IOException, $"seed {seed}: {failure}");
            Assert.True(receiver.Disk.FileExists(_complete) == failure is null, $"seed {seed}");
            if (failure is null)
            {
                AssertReceived(receiver);
            }

            (arrived, refused) = failure is null ? (arrived + 1, refused) : (arrived, refused + 1);
        }

        Assert.True(arrived > 10 && refused > 10, $"{arrived} arrived, {refused} refused");
    }

    /// <summary>Regression: damage after the first transfer, and a bad sector, were not recognized, so the segment was never written again.</summary>
    [Fact]
    public void Damage_on_the_sender_is_reported_at_every_transfer()
    {
        Transfer(new SegmentFixture(), 1000);
        Flip(_sender, _segments[2]);
        Assert.Equal(_sender.Files.PathOf(_segments[2]), Assert.Throws<DamagedFileException>(() => _stream.Read(_stream.Bytes - 1, 1)).File);
        _sender.Disk.MakeUnreadable(_sender.Files.PathOf(_segments[0]), 50);
        Assert.Equal(_sender.Files.PathOf(_segments[0]), Assert.Throws<DamagedFileException>(() => _stream.Read(SegmentsAt, 100)).File);
    }

    [Fact]
    public void A_refused_transfer_writes_no_segment_and_leaves_no_file()
    {
        var receiver = new SegmentFixture();
        using var incoming = new IncomingSegments(receiver.Files, _partial, static (_, bytes) => throw new IOException($"no room for {bytes}"));
        var refused = Assert.Throws<IOException>(() => incoming.Append(_stream.Read(0, (int)_stream.Bytes)));
        Assert.Equal($"no room for {_stream.Bytes - SegmentsAt}", refused.Message);
        Assert.Equal([_partial], receiver.Disk.Files());
        Assert.Throws<IOException>(() => incoming.Finish(_complete));
        incoming.Delete();
        Assert.Empty(receiver.Disk.Files());
    }

    private static void Flip(SegmentFixture fixture, SegmentInfo segment)
    {
        var bytes = fixture.Disk.ReadAll(fixture.Files.PathOf(segment));
        bytes[100] ^= 1;
        fixture.Disk.Overwrite(fixture.Files.PathOf(segment), bytes);
    }

    /// <returns>The number of bytes sent.</returns>
    private long Transfer(SegmentFixture receiver, int chunkBytes, Func<long, byte[], byte[]>? network = null)
    {
        using var incoming = new IncomingSegments(receiver.Files, _partial, static (_, _) => { });
        var sent = 0L;
        while (incoming.Offset < _stream.Bytes)
        {
            var chunk = _stream.Read(incoming.Offset, (int)Math.Min(chunkBytes, _stream.Bytes - incoming.Offset));
            Assert.InRange(sent += chunk.Length, 1, 10 * _stream.Bytes);
            incoming.Append(network?.Invoke(incoming.Offset, chunk) ?? chunk);
        }

        incoming.Finish(_complete);
        return sent;
    }

    private void AssertReceived(SegmentFixture receiver)
    {
        receiver.Disk.Crash(keepNothing: true);
        Assert.Equal(_sender.Disk.ReadAll(_manifest), receiver.Disk.ReadAll(_complete));
        Assert.All(_segments.Select(_sender.Files.PathOf), path => Assert.Equal(_sender.Disk.ReadAll(path), receiver.Disk.ReadAll(path)));
        Assert.DoesNotContain(receiver.Disk.Files(), static path => path == _partial || Path.GetExtension(path) is ".part" or ".tmp");
    }
}
