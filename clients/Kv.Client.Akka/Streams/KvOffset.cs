using System.Buffers.Text;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Kv.Client.Akka;

/// <summary>The position of a <see cref="KvSource"/> after one of its elements. Store its text to resume with the next element.</summary>
/// <remarks>
/// The text is at most a third longer than the element's key, plus 40 characters. Later releases read it too:
/// <code>
///   1.CLUSTER.REVISION             all changes up to this revision have been emitted
///   1.CLUSTER.REVISION.c.KEY       the changes of this revision have been emitted up to the change of KEY
///   1.CLUSTER.REVISION.l.KEY       the listing at this revision has been emitted up to KEY; without a key, only its reset has been
/// </code>
/// The cluster id is in hex, and 0 if it is unknown. The key is in base64url.
/// </remarks>
/// <example><code>
/// var known = await kv.ListAsync(KvRange.Prefix("orders/"));
/// File.WriteAllText("offset", KvOffset.After(known.Revision).ToString());
///
/// var offset = KvOffset.Parse(File.ReadAllText("offset"));
/// Console.WriteLine(offset.IsComplete ? $"up to date at revision {offset.Revision}" : "within a transaction or a listing");
/// Console.WriteLine(KvOffset.TryParse(text, out var other) &amp;&amp; other == offset);
/// </code></example>
public sealed record KvOffset
{
    private const string Version = "1";

    internal KvOffset(ulong cluster, long revision, OffsetPhase phase = OffsetPhase.Complete, KvBytes key = default) =>
        (Cluster, Revision, Phase, Key) = (cluster, revision, phase, key);

    /// <summary>The revision of the change or of the listing. It never falls, unless the store is restored or replaced.</summary>
    public long Revision { get; }

    /// <summary>Whether no element of <see cref="Revision"/> remains, so that the elements so far add up to the store's state at that revision.</summary>
    public bool IsComplete => Phase == OffsetPhase.Complete;

    internal ulong Cluster { get; }

    internal OffsetPhase Phase { get; }

    internal KvBytes Key { get; }

    /// <summary>The position after all changes of a revision, such as <see cref="KvEntryList.Revision"/>.</summary>
    public static KvOffset After(long revision)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(revision);
        ArgumentOutOfRangeException.ThrowIfEqual(revision, long.MaxValue);
        return new KvOffset(0, revision);
    }

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    /// <exception cref="FormatException">The text is not an offset.</exception>
    public static KvOffset Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return TryParse(text, out var offset)
            ? offset
            : throw new FormatException($"'{text}' is not an offset. Store the text of {nameof(KvOffset)}.{nameof(ToString)} unchanged.");
    }

    /// <summary>Reads the result of <see cref="ToString"/>; false if the text is null or not an offset.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out KvOffset? offset)
    {
        offset = text?.Split('.') is [Version, var id, var number, .. var rest]
            && ulong.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var cluster)
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision < long.MaxValue
            ? rest switch
            {
                [] => new KvOffset(cluster, revision),
                [var phase and ("c" or "l"), var key] when revision > 0 && Base64Url.IsValid(key) && (phase == "l" || key.Length > 0) =>
                    new KvOffset(cluster, revision, phase == "c" ? OffsetPhase.Changes : OffsetPhase.Listing, Base64Url.DecodeFromChars(key)),
                _ => null,
            }
            : null;
        return offset is not null;
    }

    /// <summary>The offset as one line of ASCII text.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Version}.{Cluster:x}.{Revision}{(IsComplete ? "" : $".{(Phase == OffsetPhase.Changes ? 'c' : 'l')}.{Base64Url.EncodeToString(Key.Span)}")}");
}

/// <summary>The part of an offset's revision that has been emitted.</summary>
internal enum OffsetPhase
{
    /// <summary>All of them.</summary>
    Complete,

    /// <summary>The changes of a transaction, up to a key. A transaction changes each key at most once, in the same order on every member.</summary>
    Changes,

    /// <summary>The entries of a listing, up to a key.</summary>
    Listing,
}
