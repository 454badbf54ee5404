namespace Kv.Gateway.Http2;

/// <summary>Decodes the Huffman code of HPACK (RFC 7541, section 5.2 and appendix B).</summary>
/// <remarks>
/// The code is canonical: codes of one length are consecutive, and longer codes continue where the shorter ended. So the number of codes of each length and the
/// symbols in code order define it completely:
/// <code>
///  length 5: 00000 '0'  00001 '1'  00010 '2'  00011 'a'  00100 'c' …
///  length 6: 010100 ' '  010101 '%' …
/// </code>
/// </remarks>
internal static class HpackHuffman
{
    private const int MinBits = 5, MaxBits = 30;

    /// <summary>Number of codes with 0, 1, 2 … 30 bits. The last 30-bit code is EOS, which must not be sent.</summary>
    private static ReadOnlySpan<byte> Counts => [0, 0, 0, 0, 0, 10, 26, 32, 6, 0, 5, 3, 2, 6, 2, 3, 0, 0, 0, 3, 8, 13, 26, 29, 12, 4, 15, 19, 29, 0, 4];

    /// <summary>The bytes in the order of their codes.</summary>
    private static readonly byte[] _symbols = Convert.FromHexString(
        "303132616365696f737420252d2e2f333435363738393d415f62646667686c6d6e7072753a42434445464748494a4b4c4d4e4f5051525354555657596a6b7176"
        + "7778797a262a2c3b585a212228293f272b7c233e0024405b5d7e5e7d3c607b5cc3d0808283a2b8c2e0e299a1a7acb0b1b3d1d8d9e3e5e68184858688929a9ca0"
        + "a3a4a9aaadb2b5b9babbbdbec4c6e4e8e90187898a8b8c8d8f93959697989b9d9ea5a6a8aeafb4b6b7bcbfc5e7ef098e9091949fabced7e1ecedc7cfeaebc0c1"
        + "c8c9cacdd2d5dadbeef0f2f3ffcbccd3d4d6dddedff1f4f5f6f7f8fafbfcfdfe020304050607080b0c0e0f1011121314151718191a1b1c1d1e1f7fdcf90a0d16");

    /// <summary>Largest decoded size of <paramref name="length"/> coded bytes.</summary>
    public static int MaxBytes(int length) => (int)(length * 8L / MinBits);

    /// <summary>Decodes <paramref name="coded"/> into <paramref name="text"/>, which has room for <see cref="MaxBytes"/>.</summary>
    /// <returns>The number of bytes written; -1 when the code is invalid or is not padded with up to seven 1 bits.</returns>
    public static int Decode(ReadOnlySpan<byte> coded, Span<byte> text)
    {
        ulong bits = 0;                                        // the next bits, from the highest on
        var (held, at, written) = (0, 0, 0);
        while (true)
        {
            while (held <= 56 && at < coded.Length)
            {
                bits |= (ulong)coded[at++] << (56 - held);
                held += 8;
            }

            // first: the first code of a length. passed: the symbols with shorter codes.
            var (first, passed) = (0u, 0);
            var length = MinBits;
            for (; length <= MaxBits; length++)
            {
                var offset = (uint)(bits >> (64 - length)) - first;
                var count = Counts[length];
                if (offset < count)
                {
                    passed += (int)offset;
                    break;
                }

                first = (first + count) << 1;
                passed += count;
            }

            if (length > held)
            {
                return held < 8 && (held == 0 || bits >> (64 - held) == (1ul << held) - 1) ? written : -1;
            }

            if (passed >= _symbols.Length)
            {
                return -1;
            }

            text[written++] = _symbols[passed];
            bits <<= length;
            held -= length;
        }
    }
}
