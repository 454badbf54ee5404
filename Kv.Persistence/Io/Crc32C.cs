using System.Numerics;
using System.Runtime.InteropServices;

namespace Kv.Persistence.Io;

/// <summary>
/// Computes CRC-32C checksums (Castagnoli, polynomial 0x1EDC6F41 reflected), used by this service's files, etcd's log and etcd's
/// database hash.
/// </summary>
/// <remarks>Values are finished (inverted) ones, so <c>Append(Append(0, a), b)</c> is the checksum of a followed by b.</remarks>
public static class Crc32C
{
    private const int LaneWords = 64, Lanes = 3;

    /// <summary>Computes the checksum of <paramref name="data"/>. "123456789" gives 0xE3069283.</summary>
    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    /// <summary>Continues <paramref name="crc"/> (0 to begin) over <paramref name="data"/>.</summary>
    /// <remarks>With hardware support, 8 bytes take about three cycles, or one cycle in data of several kilobytes.</remarks>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        var state = ~crc;
        var words = MemoryMarshal.Cast<byte, ulong>(data);
        var tail = data[(words.Length * sizeof(ulong))..];
        while (words.Length >= Lanes * LaneWords)
        {
            state = AppendLanes(state, words);
            words = words[(Lanes * LaneWords)..];
        }

        foreach (var word in words)
        {
            state = BitOperations.Crc32C(state, word);
        }

        foreach (var rest in tail)
        {
            state = BitOperations.Crc32C(state, rest);
        }

        return ~state;
    }

    /// <summary>Continues a state over three consecutive lanes at once.</summary>
    /// <remarks>
    /// The processor starts one CRC instruction in each cycle, but has its result only after three. The state is linear, so each lane can start from 0, and
    /// the state before it is added after it has been advanced over a lane of zeros.
    /// </remarks>
    private static uint AppendLanes(uint state, ReadOnlySpan<ulong> words)
    {
        var firstLane = words[..LaneWords];
        var secondLane = words.Slice(LaneWords, LaneWords);
        var thirdLane = words.Slice(2 * LaneWords, LaneWords);
        uint first = state, second = 0, third = 0;
        for (var i = 0; i < LaneWords; i += 2)                 // two words in a step: the loop's own instructions would be the limit
        {
            first = BitOperations.Crc32C(BitOperations.Crc32C(first, firstLane[i]), firstLane[i + 1]);
            second = BitOperations.Crc32C(BitOperations.Crc32C(second, secondLane[i]), secondLane[i + 1]);
            third = BitOperations.Crc32C(BitOperations.Crc32C(third, thirdLane[i]), thirdLane[i + 1]);
        }

        var afterSecond = ZeroLane.Advance(first) ^ second;
        return ZeroLane.Advance(afterSecond) ^ third;
    }

    /// <summary>Advances a state over a lane of zeros, with one table for each of its bytes.</summary>
    private static class ZeroLane
    {
        private static readonly uint[] _tables = ComputeTables();

        public static uint Advance(uint state) =>
            _tables[(byte)state] ^ _tables[256 + (byte)(state >> 8)] ^ _tables[512 + (byte)(state >> 16)] ^ _tables[768 + (state >> 24)];

        private static uint[] ComputeTables()
        {
            var tables = new uint[sizeof(uint) * 256];
            for (var index = 0; index < tables.Length; index++)
            {
                var state = (uint)(index % 256) << (index / 256 * 8);
                for (var word = 0; word < LaneWords; word++)
                {
                    state = BitOperations.Crc32C(state, 0UL);
                }

                tables[index] = state;
            }

            return tables;
        }
    }
}
