namespace Kv.Actors.State;

/// <summary>Computes the CRC-32C of two concatenated byte strings from their checksums, without their bytes.</summary>
/// <remarks>
/// A CRC is a remainder of polynomials over GF(2), so crc(a b) = crc(a) · x^(8 · length of b) + crc(b), modulo the CRC's polynomial. As in the checksum
/// itself, the highest bit of a number is the coefficient of x^0.
/// </remarks>
internal static class Crc32CCombiner
{
    private const uint Polynomial = 0x82F63B78, One = 1u << 31, XToThe8 = One >> 8;

    /// <summary>Element 256 · i + n is x^(8 · n · 256^i): the factor for a length whose byte i is n.</summary>
    private static readonly uint[] _factors = ComputeFactors();

    /// <summary>Continues <paramref name="crc"/> over <paramref name="length"/> bytes whose own checksum is <paramref name="next"/>. O(1).</summary>
    public static uint Append(uint crc, uint next, int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        for (var row = 0; length != 0; row += 256, length >>= 8)
        {
            if ((byte)length != 0)
            {
                crc = Multiply(crc, _factors[row + (byte)length]);
            }
        }

        return crc ^ next;
    }

    private static uint Multiply(uint left, uint right)
    {
        var product = 0u;
        for (; left != 0; left <<= 1)
        {
            product ^= right * (left >> 31);
            right = (right >> 1) ^ (Polynomial * (right & 1));
        }

        return product;
    }

    private static uint[] ComputeFactors()
    {
        var (factors, step) = (new uint[sizeof(int) * 256], XToThe8);
        for (var row = 0; row < factors.Length; row += 256)
        {
            var power = One;
            for (var n = 0; n < 256; n++)
            {
                factors[row + n] = power;
                power = Multiply(power, step);
            }

            step = power;
        }

        return factors;
    }
}
