using System.Text;
using Kv.Persistence.Io;

namespace Kv.Persistence.Tests.Io;

public sealed class Crc32CTests
{
    [Theory]
    [InlineData("", 0u)]
    [InlineData("a", 0xC1D04330u)]
    [InlineData("123456789", 0xE3069283u)]
    [InlineData("The quick brown fox jumps over the lazy dog", 0x22620404u)]
    public void Known_vectors_hold(string text, uint expected)
    {
        Assert.Equal(expected, Crc32C.Compute(Encoding.ASCII.GetBytes(text)));
    }

    [Fact]
    public void The_vectors_of_rfc_3720_hold()   // appendix B.4
    {
        Assert.Equal(0x8A9136AAu, Crc32C.Compute(new byte[32]));
        Assert.Equal(0x62A8AB43u, Crc32C.Compute(Enumerable.Repeat((byte)0xFF, 32).ToArray()));
        Assert.Equal(0x46DD794Eu, Crc32C.Compute(Enumerable.Range(0, 32).Select(i => (byte)i).ToArray()));
        Assert.Equal(0x113FDB5Cu, Crc32C.Compute(Enumerable.Range(0, 32).Select(i => (byte)(31 - i)).ToArray()));
    }

    [Fact]
    public void Piecewise_and_bitwise_results_agree_at_every_length()
    {
        var data = new byte[300];
        new Random(1).NextBytes(data);
        for (var length = 0; length <= data.Length; length++)
        {
            var whole = Crc32C.Compute(data.AsSpan(0, length));
            Assert.Equal(whole, BitByBit(data.AsSpan(0, length)));
            var cut = length / 3;
            Assert.Equal(whole, Crc32C.Append(Crc32C.Compute(data.AsSpan(0, cut)), data.AsSpan(cut, length - cut)));
        }
    }

    [Fact]
    public void Long_data_gives_the_bitwise_result_at_any_offset_and_after_any_prefix()
    {
        var data = new byte[20_000];
        var random = new Random(2);
        random.NextBytes(data);
        int[] lengths = [1535, 1536, 1537, 1544, 3071, 3072, 3073, .. Enumerable.Range(0, 50).Select(_ => random.Next(1536, 19_000))];
        foreach (var length in lengths)
        {
            var bytes = data.AsSpan(random.Next(16), length);
            var cut = random.Next(length);
            var expected = BitByBit(bytes);
            Assert.Equal(expected, Crc32C.Compute(bytes));
            Assert.Equal(expected, Crc32C.Append(Crc32C.Compute(bytes[..cut]), bytes[cut..]));
        }
    }

    private static uint BitByBit(ReadOnlySpan<byte> data)
    {
        var state = uint.MaxValue;
        foreach (var b in data)
        {
            state ^= b;
            for (var bit = 0; bit < 8; bit++)
            {
                state = (state & 1) != 0 ? (state >> 1) ^ 0x82F63B78 : state >> 1;
            }
        }

        return ~state;
    }
}
