using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The values in a checkpoint's file.</summary>
/// <param name="file">Stays open while any version refers to a value in it. The garbage collector closes it.</param>
/// <param name="failed">Called for each failed read.</param>
internal sealed class CheckpointValues(IDiskFile file, Action<Exception> failed) : ValueFile
{
    /// <inheritdoc/>
    internal override string Path => file.Path;

    /// <inheritdoc/>
    internal override void Prefetch(long offset, int bytes) => file.Prefetch(offset, bytes);

    /// <inheritdoc/>
    internal override void Read(Span<byte> target, long offset, uint checksum)
    {
        try
        {
            ReadVerified(file, target, offset, checksum);
        }
        catch (IOException failure)
        {
            failed(failure);
            throw;
        }
    }

    /// <summary>Reads a value that fills <paramref name="target"/>.</summary>
    /// <exception cref="IOException">The disk fails, or the checksum does not match.</exception>
    internal static void ReadVerified(IDiskFile file, Span<byte> target, long offset, uint checksum)
    {
        var read = file.Read(target, offset);
        if (read < target.Length || Crc32C.Compute(target) != checksum)
        {
            throw new DamagedFileException(file.Path, offset, $"the value of {target.Length} bytes at this offset differs from the written value");
        }
    }
}
