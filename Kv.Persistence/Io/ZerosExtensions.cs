namespace Kv.Persistence.Io;

/// <summary>Writes zeros into files, so that their blocks are written and not only reserved.</summary>
internal static class ZerosExtensions
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>Fills a part of a file with zeros, and syncs after each MiB, because one large sync would delay the syncs of other files.</summary>
    /// <param name="file">Open for writing.</param>
    /// <param name="from">First byte.</param>
    /// <param name="to">End of the part; nothing is written if it is not greater than <paramref name="from"/>.</param>
    /// <param name="stops">Asked before each MiB. If it returns true, the rest is not written.</param>
    public static void WriteZeros(this IDiskFile file, long from, long to, Func<bool>? stops = null)
    {
        var zeros = new byte[Math.Clamp(to - from, 0, ChunkBytes)];
        for (var offset = from; offset < to && stops?.Invoke() != true; offset += zeros.Length)
        {
            file.Write(zeros.AsSpan(0, (int)Math.Min(zeros.Length, to - offset)), offset);
            file.Sync();
        }
    }
}
