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

    public bool NeedsRegistration => _registeredVersion < Version && !IsSuperseded && RefusedRebuild is null;

    /// <summary>The revision at which an event for this version was last removed; 0 if none was.</summary>
    public long LastRemoval { get; private init; }

    /// <summary>Whether the stored model has another tag, of which events were removed. It could not be built again either.</summary>
    public bool HasOldTagRemovals { get; private init; }

    /// <summary>Whether an operator has allowed this version to start without the removed events.</summary>
    public bool IsLossAccepted { get; private init; }

    /// <summary>Why this version leaves the model of a lower one alone, which keeps running; null if it may rebuild it.</summary>
    public string? RefusedRebuild =>
        _offset is { Position: > 0 } && _offset.Version < Version && !IsSuperseded && (LastRemoval > 0 || HasOldTagRemovals) && !IsLossAccepted
        ? $"Version {Version} cannot rebuild the read model, because some of its events were deleted. The model of version {_offset.Version} is kept. "
            + $"To replace it with one that lacks those events, run: etcdctl put {Encoding.UTF8.GetString(Projection.Keys.AcceptLoss)} {Version}"
        : null;

    /// <summary>The tag of the highest version.</summary>
    public string? NewestTag => IsSuperseded ? (Newest ?? ProjectionOffset.TryDecode(Registration))?.Tag : Projection.Options.Tag;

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
                return RefusedRebuild is { } refusal ? $"cannot run on this node: {refusal}" : null;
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
        byte[][] wanted = [keys.Registration, keys.Offset, keys.Owner, keys.Failure, keys.Incomplete, keys.DeletedTag, keys.AcceptLoss];
        var (found, _) = await store.GetAsync(wanted, cancel).ConfigureAwait(false);
        var accepted = found[6] is { } version ? Encoding.UTF8.GetString(version.Value.Span).Trim() : null;
        var failure = found[3] is { } published ? Encoding.UTF8.GetString(published.Value.Span) : null;
        var old = ProjectionOffset.TryDecode(found[1]);
        var hasOldTagRemovals = old?.Version < projection.Options.Version && old.Tag != projection.Options.Tag
            && await store.GetAsync([projection.Journal.Keys.DeletedTag(old.Tag)], cancel).ConfigureAwait(false) is { Entries: [not null] };
        return new ProjectionState(projection, found[0], found[1], found[2] is not null, failure, found[4] is not null)
        {
            LastRemoval = found[5]?.ModRevision ?? 0,
            HasOldTagRemovals = hasOldTagRemovals,
            IsLossAccepted = accepted == $"{projection.Options.Version}",
        };
    }
}
