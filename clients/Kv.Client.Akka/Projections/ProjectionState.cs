using System.Text;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The <see cref="ProjectionKeys"/> as of one revision.</summary>
internal sealed record ProjectionState(
    ProjectionDefinition Projection, EventStoreEntry? Registration, EventStoreEntry? Offset, bool HasOwner, string? Failure, bool IsIncomplete)
{
    private readonly int _registeredVersion = ProjectionOffset.TryDecode(Registration)?.Version ?? 0;
    private readonly ProjectionOffset? _offset = ProjectionOffset.TryDecode(Offset);

    /// <summary>Whether a higher version than this process's has taken over.</summary>
    public bool IsSuperseded => HighestVersion > Version;

    public bool NeedsRegistration => _registeredVersion < Version && !IsSuperseded;

    /// <summary>The offset of the highest version; null before it has started.</summary>
    public ProjectionOffset? Newest => _offset?.Version >= Math.Max(HighestVersion, Version) ? _offset : null;

    public long? Position => Newest?.Position;

    /// <summary>Why this process could not run the projection if it had to; null if it could.</summary>
    public string? Obstacle
    {
        get
        {
            if (IsSuperseded)
            {
                return HasOwner ? null : $"has version {HighestVersion}, which no process runs. This process has version {Version}: deploy a higher one";
            }

            try
            {
                _ = Projection.Keys.DecodeOffset(Offset);
                return null;
            }
            catch (InvalidDataException unusable)
            {
                return $"cannot run on this node: {unusable.Message}";
            }
        }
    }

    private int Version => Projection.Options.Version;

    private int HighestVersion => Math.Max(_registeredVersion, _offset?.Version ?? 0);

    public static async Task<ProjectionState> ReadAsync(ProjectionDefinition projection, IEventStore store, CancellationToken cancel)
    {
        var keys = projection.Keys;
        var (found, _) = await store.GetAsync([keys.Registration, keys.Offset, keys.Owner, keys.Failure, keys.Incomplete], cancel).ConfigureAwait(false);
        var failure = found[3] is { } published ? Encoding.UTF8.GetString(published.Value.Span) : null;
        return new ProjectionState(projection, found[0], found[1], found[2] is not null, failure, found[4] is not null);
    }
}
