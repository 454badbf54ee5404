namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>The checksum of ZooKeeper's files (RFC 1950, section 8).</summary>
internal static class Adler32
{
    /// <summary>The checksum of no bytes.</summary>
    public const uint Empty = 1;

    private const uint Modulus = 65521;

    /// <summary>The number of bytes that can be added before a sum may overflow.</summary>
    private const int MaxRunBytes = 5552;

    /// <summary>Continues a checksum with more bytes.</summary>
    public static uint Append(uint checksum, ReadOnlySpan<byte> bytes)
    {
        var (low, high) = (checksum & 0xffff, checksum >> 16);
        while (!bytes.IsEmpty)
        {
            var run = bytes[..Math.Min(bytes.Length, MaxRunBytes)];
            foreach (var one in run)
            {
                low += one;
                high += low;
            }

            (low, high) = (low % Modulus, high % Modulus);
            bytes = bytes[run.Length..];
        }

        return (high << 16) | low;
    }
}
