using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Persistence.GarbageCollection;
using Kv.Testing.Pools;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

public sealed class PeerSendQueueTests
{
    [Fact]
    public async Task Queued_messages_are_taken_in_order_in_few_blocks_of_whole_messages()
    {
        var queue = new PeerSendQueue(maxBytes: 1 << 20, blockBytes: 4096);
        for (var i = 1; i <= 500; i++)
        {
            Assert.True(queue.TryAdd(new PeerMessage.Pong(new MonotonicTime(i))));
        }

        queue.AddEmpty();
        Assert.True(queue.TryAdd(new PeerMessage.Ask(501, PeerRpc.Status, new byte[10_000])));
        var (blocks, waiting) = (0, queue.Bytes);
        var next = 1L;
        while (queue.TryTake(out var block))
        {
            blocks++;
            waiting -= block.Count;
            ChecksummedFrame.Seal(block, previousCrc: 0);
            var stream = new ChecksummedStream(new MemoryStream(block.ToArray()), Assert.Fail);
            var reader = new PeerFrameReader(stream, bufferBytes: 256, maxBytes: 1 << 20, shares: true);
            while (await reader.ReadAsync(CancellationToken.None) is { Length: > 0 } bytes)
            {
                var message = PeerWire.Decode(bytes);
                Assert.Equal(next++, message is PeerMessage.Pong pong ? pong.SentAt.Nanoseconds : (long)((PeerMessage.Ask)message).Id);
            }

            Pool.Return(block.Array!);
        }

        Assert.Equal((502L, 0L, 0L), (next, waiting, queue.Bytes));
        Assert.InRange(blocks, 2, 4);
    }

    [Fact]
    public async Task A_failed_rent_loses_only_its_own_message() => Assert.True(await PoolCheck.FailEachRentAsync(static async () =>
    {
        var queue = new PeerSendQueue(maxBytes: 1 << 20, blockBytes: 4096);
        var sent = new MemoryStream();
        var writer = new PeerStreamWriter(new ChecksummedStream(sent, Assert.Fail), queue, new Lock());
        var random = new Random(1);
        List<byte[]> accepted = [];
        for (var i = 0; i < 12; i++)
        {
            var body = new byte[random.Next(1, 6000)];
            random.NextBytes(body);
            if (Record.Exception(() => queue.TryAdd(new PeerMessage.Ask(1, PeerRpc.Status, body))) is not InsufficientMemoryException)
            {
                accepted.Add(body);
            }

            if (i % 4 == 3)
            {
                writer.Flush();
            }
        }

        var received = new ChecksummedStream(new MemoryStream(sent.ToArray()), Assert.Fail);
        var reader = new PeerFrameReader(received, bufferBytes: 256, maxBytes: 1 << 20, shares: false);
        foreach (var body in accepted)
        {
            var message = (PeerMessage.Ask)PeerWire.Decode(await reader.ReadAsync(CancellationToken.None));
            Assert.Equal(body, message.Body.ToArray());
        }
    }) > 5);

    [Fact]
    public void Past_the_bound_everything_is_dropped_for_a_resend_and_one_large_message_may_wait_alone()
    {
        var queue = new PeerSendQueue(maxBytes: 1000, blockBytes: 64);
        Assert.True(queue.TryAdd(new PeerMessage.Ask(1, PeerRpc.Status, new byte[5000])));
        Assert.False(queue.TryAdd(new PeerMessage.Removed()));
        Assert.Equal(0, queue.Bytes);
        Assert.False(queue.TryTake(out _));
        Assert.True(queue.TryAdd(new PeerMessage.Removed()));
        Assert.True(queue.Bytes > 0);
    }
}
