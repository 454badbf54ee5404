using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

public sealed class PeerFrameReaderTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Messages_of_any_size_arrive_complete_and_in_order_however_the_stream_is_split(int seed)
    {
        var random = new Prng((ulong)seed);
        var (sent, bytes) = (new List<byte[]>(), new MemoryStream());
        for (var i = 0; i < 300; i++)
        {
            var message = new byte[random.NextInt(i % 10 == 0 ? 5000 : 50)];       // sometimes larger than the buffer; empty messages are keep-alives
            Array.Fill(message, (byte)i);
            Write(bytes, message);
            if (message.Length > 0)
            {
                sent.Add(message);
            }
        }

        var reader = new PeerFrameReader(new Pieces(bytes.ToArray(), random), bufferBytes: 256, maxBytes: 5000, shares: random.NextBool(0.5));
        foreach (var message in sent)
        {
            Assert.Equal(message, (await reader.ReadAsync(CancellationToken.None)).ToArray());
        }

        Assert.True((await reader.ReadAsync(CancellationToken.None)).IsEmpty);
        Assert.True(reader.TakeHasRead());
        Assert.False(reader.TakeHasRead());
    }

    [Theory]
    [InlineData(new byte[] { 0xff, 0xff, 0xff, 0xff })]
    [InlineData(new byte[] { 0x47, 0x45, 0x54, 0x20 })]
    [InlineData(new byte[] { 0x89, 0x13, 0x00, 0x00 })]
    public async Task An_impossible_length_is_refused_before_memory_is_allocated(byte[] head)
    {
        var reader = new PeerFrameReader(new MemoryStream(head), bufferBytes: 256, maxBytes: 5000, shares: true);
        await Assert.ThrowsAsync<InvalidDataException>(async () => await reader.ReadAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(4, 100)]
    [InlineData(200, 1000)]
    [InlineData(900, 1000)]
    public async Task A_stream_that_ends_within_a_message_is_broken(int there, int length)
    {
        var bytes = new byte[there];
        PeerFrame.WriteHead(there < PeerFrame.HeadBytes ? new byte[PeerFrame.HeadBytes] : bytes, length);
        var reader = new PeerFrameReader(new MemoryStream(bytes), bufferBytes: 256, maxBytes: 5000, shares: true);
        await Assert.ThrowsAsync<EndOfStreamException>(async () => await reader.ReadAsync(CancellationToken.None));
    }

    private static void Write(MemoryStream bytes, byte[] message)
    {
        var head = new byte[PeerFrame.HeadBytes];
        PeerFrame.WriteHead(head, message.Length);
        bytes.Write(head);
        bytes.Write(message);
    }

    /// <summary>A stream that returns its content in random pieces, as a network does.</summary>
    private sealed class Pieces(byte[] bytes, Prng random) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, random.NextInt(1, 700))], cancellationToken);
    }
}
