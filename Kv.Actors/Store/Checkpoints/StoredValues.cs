using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The values in a segment, or in a file of the log. After a failed read, <see cref="LostValues"/> decides whether the node stops.</summary>
/// <param name="file">Stays open while any version refers to a value in it. The garbage collector closes it.</param>
/// <param name="store">The member's segments.</param>
internal sealed class StoredValues(IDiskFile file, SegmentStore store) : ValueFile
{
    /// <inheritdoc/>
    internal override string Path => file.Path;

    /// <inheritdoc/>
    internal override void Prefetch(long offset, int bytes) => file.Prefetch(offset, bytes);

    /// <inheritdoc/>
    internal override void Read(Span<byte> target, long offset, uint checksum) => CheckpointValues.ReadVerified(file, target, offset, checksum);

    /// <inheritdoc/>
    internal override void ReadValueOf(KeyVersion version, Span<byte> target, long offset, long? supersededAt)
    {
        try
        {
            Read(target, offset, version.Checksum);
        }
        catch (IOException failure)
        {
            var wasKnown = HasLost(version);
            var lost = store.Lost?.Accept(version, Path, failure, supersededAt);
            if (lost is null)
            {
                store.Stop(Path, new IOException(LostValues.Unreadable(version, failure), failure));
                throw failure as DamagedFileException ?? new DamagedFileException(Path, offset, failure.Message, failure);
            }

            if (!wasKnown && HasLost(version))
            {
                store.ReportDamage(Path);
            }

            throw lost;
        }
    }

    /// <inheritdoc/>
    internal override bool HasLost(KeyVersion version) => store.Lost?.Contains(version.Revision) == true;

    /// <inheritdoc/>
    internal override bool TryAssumeEqual(KeyVersion version) => store.Lost?.TryAssumeEqual(version) == true;
}
