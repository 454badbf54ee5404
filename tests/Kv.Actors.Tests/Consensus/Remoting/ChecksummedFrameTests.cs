using System.Buffers.Binary;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

/// <summary>Tests frames on their way from the queue and the writer to the reader.</summary>
public sealed class ChecksummedFrameTests
{
    private const int BufferBytes = 64, Head = ChecksummedFrame.HeadBytes;

    /// <summary>A keep-alive, and messages that are smaller than the reader's buffer, fill it exactly, or exceed it.</summary>
    private static readonly byte[][] _messages = [.. ((int[])[5, 0, BufferBytes - Head, BufferBytes - Head + 1, 1, 150, 5, 5]).Select(Message)];

    [Fact]
    public void Both_formats_have_these_bytes()
    {
        byte[][] messages = ["123456789"u8.ToArray(), []];

        Assert.Equal("09000080" + "839206E3" + "350C4AF4" + "313233343536373839" + "00000080" + "00000000" + "C2FAA270", Convert.ToHexString(Write(messages)));
        Assert.Equal("09000000" + "313233343536373839" + "00000000", Convert.ToHexString(Write(messages, hasChecksums: false)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Messages_arrive_intact_in_either_format_however_the_stream_is_split(bool hasChecksums)
    {
        var random = new Prng(1);
        var messages = Enumerable.Range(0, 300).Select(i => Message(random.NextInt(i % 10 == 0 ? 5000 : 70))).ToList();

        var result = await ReadAsync(Write(messages, hasChecksums), random, hasChecksums);

        Assert.Null(result.Failure);
        Assert.Equal(messages.Where(static message => message.Length > 0), result.Messages);
    }

    [Fact]
    public async Task Every_flipped_bit_ends_the_stream_before_its_message_is_returned()
    {
        var intact = Write(_messages);
        var start = 0;
        for (var frame = 0; frame < _messages.Length; frame++)
        {
            var end = start + Head + _messages[frame].Length;
            for (var bit = start * 8; bit < end * 8; bit++)
            {
                // Only the damaged part arrives. A reader that waited for more would see the end of the stream instead of a mismatch.
                var damaged = intact[..(bit / 8 < start + Head ? start + Head : end)];
                damaged[bit / 8] ^= (byte)(1 << (bit % 8));

                var result = await ReadAsync(damaged, new Prng((ulong)bit));

                Assert.True(result.Mismatches.Count == 1, $"bit {bit}: {result.Failure}");
                Assert.Equal(result.Mismatches[0], Assert.IsType<IOException>(result.Failure).Message);
                Assert.Equal(_messages[..frame].Where(static message => message.Length > 0), result.Messages);
            }

            start = end;
        }
    }

    [Theory]
    [InlineData(new[] { 1, 2 }, 0)]
    [InlineData(new[] { 0, 2 }, 1)]
    [InlineData(new[] { 0, 0, 1 }, 1)]
    [InlineData(new[] { 0, 2, 1 }, 1)]
    public async Task A_frame_that_is_lost_repeated_or_out_of_order_is_a_mismatch(int[] order, int delivered)
    {
        var frames = Write([Message(5), Message(5), Message(5)]).Chunk(Head + 5).ToList();

        var result = await ReadAsync([.. order.SelectMany(index => frames[index])], new Prng(1));

        Assert.Single(result.Mismatches);
        Assert.Equal(delivered, result.Messages.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Neither_format_is_misread_as_the_other(bool isWrittenWithChecksums)
    {
        var result = await ReadAsync(Write(_messages, isWrittenWithChecksums), new Prng(1), hasChecksums: !isWrittenWithChecksums);

        Assert.Empty(result.Messages);
        Assert.IsType(isWrittenWithChecksums ? typeof(InvalidDataException) : typeof(IOException), result.Failure);
    }

    [Fact]
    public async Task An_intact_head_with_a_length_above_the_limit_is_refused()
    {
        var head = new byte[Head];
        ChecksummedFrame.WriteLength(head, PeerFrame.MaxBytes + 1);
        BinaryPrimitives.WriteUInt32LittleEndian(head.AsSpan(8), Crc32C.Compute(head.AsSpan(0, 8)));

        var result = await ReadAsync(head, new Prng(1));

        Assert.IsType<InvalidDataException>(result.Failure);
    }

    [Fact]
    public async Task Random_damage_yields_only_messages_that_were_sent_and_in_their_order()
    {
        foreach (var seed in TestSeeds.Of(brief: 2000, full: 200_000))
        {
            var random = new Prng((ulong)seed);
            var messages = Enumerable.Range(0, 8).Select(_ => Message(random.NextInt(1, 200))).ToList();
            var intact = Write(messages);
            var damaged = Damage(intact, random);

            var result = await ReadAsync(damaged, random);

            var isPrefix = result.Messages.Count <= messages.Count && result.Messages.Zip(messages).All(static pair => pair.First.SequenceEqual(pair.Second));
            Assert.True(isPrefix, $"seed {seed}: a wrong message");
            Assert.True(result.Failure is IOException || intact.AsSpan().StartsWith(damaged), $"seed {seed}: ended with '{result.Failure}'");
        }
    }

    /// <summary>Replaces a random range with nothing, zeros, noise, or another part of the stream.</summary>
    private static byte[] Damage(byte[] intact, Prng random)
    {
        var start = random.NextInt(intact.Length);
        var length = random.NextInt(Math.Min(intact.Length - start, 300) + 1);
        var replacement = new byte[random.NextBool(0.5) ? length : random.NextInt(20)];
        switch (random.NextInt(3))
        {
            case 0: random.NextBytes(replacement); break;
            case 1: intact.AsSpan(random.NextInt(intact.Length - replacement.Length + 1), replacement.Length).CopyTo(replacement); break;
        }

        return [.. intact[..start], .. replacement, .. intact[(start + length)..]];
    }

    private static byte[] Message(int length)
    {
        var message = new byte[length];
        new Prng((ulong)length).NextBytes(message);
        return message;
    }

    private static byte[] Write(IEnumerable<byte[]> messages, bool hasChecksums = true)
    {
        var queue = new PeerSendQueue(maxBytes: 1 << 20, blockBytes: 128);
        foreach (var message in messages)
        {
            Assert.True(queue.TryAdd(message.Length, out var destination));
            message.CopyTo(destination);
        }

        using var written = new MemoryStream();
        Stream stream = hasChecksums ? new ChecksummedStream(written, Assert.Fail) : written;
        new PeerStreamWriter(stream, queue, new Lock()).Flush();
        return written.ToArray();
    }

    private static async Task<ReadResult> ReadAsync(byte[] bytes, Prng random, bool hasChecksums = true)
    {
        List<byte[]> messages = [];
        List<string> mismatches = [];
        await using var pieces = new Pieces(bytes, random);
        Stream stream = hasChecksums ? new ChecksummedStream(pieces, mismatches.Add) : pieces;
        var reader = new PeerFrameReader(stream, BufferBytes, PeerFrame.MaxBytes, shares: random.NextBool(0.5));
        var failure = await Record.ExceptionAsync(async () =>
        {
            while (await reader.ReadAsync(CancellationToken.None) is { Length: > 0 } message)
            {
                messages.Add(message.ToArray());
            }
        });
        return new ReadResult(messages, mismatches, failure);
    }

    private sealed record ReadResult(List<byte[]> Messages, List<string> Mismatches, Exception? Failure);

    /// <summary>A stream that returns its content in random pieces, as a network does.</summary>
    private sealed class Pieces(byte[] bytes, Prng random) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, random.NextInt(1, 100))], cancellationToken);
    }
}
