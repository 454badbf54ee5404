using System.Text;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The keys of one projection, as one version of it uses them.</summary>
/// <remarks><code>
///  akka/projections/NAME/registration   the highest version, and its tag           makes the journal keep deleted events
///  akka/projections/NAME/offset         a <see cref="ProjectionOffset"/>           missing or of a lower version: the projection starts over
///  akka/projections/NAME/owner          the process that runs it, and a random id  with that process's lease
///  akka/projections/NAME/failure        why it makes no progress, for all nodes' health checks
///  akka/projections/NAME/incomplete     present if events were deleted before it was built
///  akka/projections/NAME/accept-loss    a version that may clear the model although it cannot rebuild it; written by an operator
///  akka/read-models/NAME/KEY            written by the handler
/// </code></remarks>
internal sealed class ProjectionKeys(EventKeys keys, KvProjectionOptions options)
{
    public byte[] Registration { get; } = keys.RegistrationOf(options.Name);

    public byte[] Offset { get; } = keys.OffsetOf(options.Name);

    public byte[] Owner { get; } = keys.OwnerOf(options.Name);

    public byte[] Failure { get; } = [.. keys.ProjectionOf(options.Name), .. "failure"u8];

    public byte[] Incomplete { get; } = [.. keys.ProjectionOf(options.Name), .. "incomplete"u8];

    public byte[] AcceptLoss { get; } = [.. keys.ProjectionOf(options.Name), .. "accept-loss"u8];

    /// <summary>The key that exists if an event for this version was removed.</summary>
    public byte[] DeletedTag { get; } = keys.DeletedTag(options.Tag);

    /// <summary>The prefix of the read model.</summary>
    public byte[] Model { get; } = keys.ReadModelOf(options.Name);

    /// <summary>The prefix of the skipped events.</summary>
    public byte[] Skipped { get; } = keys.SkippedBy(options.Name);

    public string Advice => $"Raise the projection's Version, or rebuild it by deleting the key {Encoding.UTF8.GetString(Offset)}.";

    public byte[] EncodeOffset(long offset) => new ProjectionOffset(options.Version, options.Tag, offset).Encode();

    /// <summary>Creates the write that registers this version. Deletions that have read the projections before it do not take effect after it.</summary>
    /// <param name="known">The key <see cref="Registration"/>, which must be unchanged.</param>
    public EventStoreWrite Register(EventStoreEntry? known) => new()
    {
        Conditions = { (Registration, known?.ModRevision ?? 0) },
        Puts = { (Registration, EncodeOffset(0)), (keys.ProjectionEpoch, default) },
    };

    /// <summary>Returns the position in the key <see cref="Offset"/>; null if this version has to start over.</summary>
    /// <exception cref="InvalidDataException">The value is damaged, or belongs to other events.</exception>
    public long? DecodeOffset(EventStoreEntry? stored)
    {
        ProjectionOffset? offset;
        try
        {
            offset = stored is { } entry ? ProjectionOffset.Decode(entry) : null;
        }
        catch (InvalidDataException damaged)
        {
            throw new InvalidDataException($"Its offset {damaged.Message} To rebuild it, delete the key {Encoding.UTF8.GetString(Offset)}.", damaged);
        }

        if (offset is null || offset.Version < options.Version)
        {
            return null;
        }

        return offset.Tag == options.Tag
            ? offset.Position
            : throw new InvalidDataException($"Its offset belongs to {Describe(offset.Tag)}, but it is registered for {Describe(options.Tag)}. {Advice}");
    }

    private static string Describe(string? tag) => tag is null ? "all events" : $"the tag \"{tag}\"";
}
