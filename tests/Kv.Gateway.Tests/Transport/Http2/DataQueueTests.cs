using System.Buffers;
using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class DataQueueTests
{
    [Fact]
    public void Bytes_leave_in_order_and_a_long_answer_is_encoded_on_demand()
    {
        var queue = new DataQueue();
        var (first, second) = (new Counted(300_000), new Counted(1_000));
        var writer = new DataWriter();
        writer.Begin(0);
        writer.Write((ReadOnlySpan<byte>)[250, 251]);
        writer.Defer(first);
        Assert.Equal(300_002, writer.Length);
        writer.MoveTo(queue);
        Assert.Equal((0, 0), (writer.Length, first.Encoded));
        var taken = new ArrayBufferWriter<byte>();
        while (taken.WrittenCount < 200_000)
        {
            queue.MoveTo(taken, 7_777);
            Assert.InRange(first.Encoded, taken.WrittenCount - 2, taken.WrittenCount + 70_000);
        }

        queue.Add([252]);
        queue.Add(second);
        Assert.Equal(301_003 - taken.WrittenCount, queue.Length);
        queue.MoveTo(taken, queue.Length);
        Assert.Equal([250, 251, .. Counted.Bytes(300_000), 252, .. Counted.Bytes(1_000)], taken.WrittenSpan.ToArray());
        Assert.Equal(0, queue.Length);
    }

    [Fact]
    public void Abandoned_data_is_not_encoded()
    {
        var (queue, data) = (new DataQueue(), new Counted(300_000));
        queue.Add(data);
        queue.MoveTo(new ArrayBufferWriter<byte>(), 1);
        var encoded = data.Encoded;
        queue.Clear();
        Assert.Equal((0, encoded), (queue.Length, data.Encoded));
    }

    [Fact]
    public void A_large_value_counts_whole_until_its_last_byte_is_taken()
    {
        var queue = new DataQueue();
        queue.Add(new byte[1_000_000]);
        queue.MoveTo(new ArrayBufferWriter<byte>(), 999_999);
        Assert.Equal((1 << 20, 1 << 20), (queue.ArrayBytes, queue.HeldBytes));
        queue.MoveTo(new ArrayBufferWriter<byte>(), 1);
        Assert.Equal((0, 0), (queue.ArrayBytes, queue.HeldBytes));
    }

    /// <summary>Produces the numbers from 0 upwards, in parts that are longer than requested.</summary>
    private sealed class Counted(int bytes) : IDeferredData
    {
        public int Encoded { get; private set; }

        public int Length => bytes - Encoded;

        public long HeldBytes => 7;

        public static byte[] Bytes(int count) => [.. Enumerable.Range(0, count).Select(static i => (byte)(i % 251))];

        public void WriteNext(IBufferWriter<byte> output, int enough)
        {
            var part = Math.Min(enough + 100, Length);
            output.Write(Bytes(bytes).AsSpan(Encoded, part));
            Encoded += part;
        }
    }
}
