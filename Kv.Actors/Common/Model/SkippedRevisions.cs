using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Actors.Model;

/// <summary>A jump of the store's revision without a change. Lost writes may have had the revisions between the two.</summary>
/// <param name="From">The last revision that was kept.</param>
/// <param name="To">The revision at which the store continued.</param>
internal readonly record struct RevisionJump(long From, long To);

/// <summary>The revisions that a store has left out whenever it went back in time. Immutable.</summary>
/// <remarks>
/// A client that names a skipped revision has seen lost writes, and gets "compacted". The history on both sides stays valid.
/// <code>
///  a jump from 40 to 900     read at      watch from, or compact at
///  40                        served       served
///  41                        compacted    served: the client has seen only 40
///  42 to 899                 compacted    compacted
///  900                       served       served
///
///  [{"From":40,"To":900}]
/// </code>
/// </remarks>
internal sealed class SkippedRevisions
{
    /// <summary>The number of jumps that stay after a compaction has passed them. They identify the backups that have lost writes.</summary>
    public const int MaxCompacted = 64;

    private SkippedRevisions(ImmutableArray<RevisionJump> jumps) => Jumps = jumps;

    public static SkippedRevisions None { get; } = new([]);

    /// <summary>The jumps, oldest first.</summary>
    public ImmutableArray<RevisionJump> Jumps { get; }

    /// <summary>The revision at which the store continued after its last jump; 0 without one.</summary>
    public long End => Jumps is [.., var last] ? last.To : 0;

    /// <summary>Parses the output of <see cref="ToJson"/>.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static SkippedRevisions Parse(string json)
    {
        var jumps = json.Length == 0 ? null : JsonSerializer.Deserialize(json, SkippedRevisionsJson.Default.RevisionJumpArray);
        return jumps is null or [] ? None : new SkippedRevisions([.. jumps]);
    }

    /// <summary>Returns the stored form, which is empty without a jump.</summary>
    public string ToJson() => Jumps.IsEmpty ? "" : JsonSerializer.Serialize([.. Jumps], SkippedRevisionsJson.Default.RevisionJumpArray);

    /// <summary>Adds a jump after all others, and drops the oldest of those that a compaction has passed.</summary>
    public SkippedRevisions With(RevisionJump jump, long compactRevision)
    {
        var compacted = Jumps.Count(earlier => earlier.To <= compactRevision);
        return new SkippedRevisions([.. Jumps.Skip(compacted - MaxCompacted), jump]);
    }

    /// <summary>Whether a revision was skipped.</summary>
    public bool Contains(long revision) => Find(revision) is not null;

    /// <summary>Returns the end of the jump if a client that continues at a revision has seen a skipped one; otherwise null.</summary>
    public long? EndOfLoss(long next) => Find(next) is { } jump && next > jump.From + 1 ? jump.To : null;

    /// <summary>Counts back from the store's current revision, without the skipped ones.</summary>
    public long Before(long current, long count) =>
        Jumps.Reverse().Aggregate(current - count, static (revision, jump) => revision < jump.To ? revision - (jump.To - jump.From) : revision);

    private RevisionJump? Find(long revision)
    {
        for (var i = Jumps.Length - 1; i >= 0 && revision < Jumps[i].To; i--)
        {
            if (revision > Jumps[i].From)
            {
                return Jumps[i];
            }
        }

        return null;
    }
}

[JsonSerializable(typeof(RevisionJump[]))]
internal sealed partial class SkippedRevisionsJson : JsonSerializerContext;
