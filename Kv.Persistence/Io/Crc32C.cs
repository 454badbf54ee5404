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
    /// <summary>Computes the checksum of <paramref name="data"/>. "123456789" gives 0xE3069283.</summary>
    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    /// <summary>Continues <paramref name="crc"/> (0 to begin) over <paramref name="data"/>. About 8 bytes in three cycles with hardware support.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        var state = ~crc;
        var words = MemoryMarshal.Cast<byte, ulong>(data);
        foreach (var word in words)
        {
            state = BitOperations.Crc32C(state, word);
        }

        foreach (var rest in data[(words.Length * sizeof(ulong))..])
        {
            state = BitOperations.Crc32C(state, rest);
        }

        return ~state;
    }
}
