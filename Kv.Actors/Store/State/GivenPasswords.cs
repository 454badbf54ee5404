using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Kv.Actors.Membership;
using Kv.Actors.Model;

namespace Kv.Actors.State;

/// <summary>The root password with which a member last started.</summary>
/// <param name="Fingerprint">Its bcrypt hash. All fingerprints of a cluster have one salt, so they can be compared.</param>
internal sealed record GivenPassword(ulong MemberId, string MemberName, string Fingerprint);

/// <summary>The root passwords in the members' configurations, from which a changed password is told from an old one. Replicated and immutable.</summary>
/// <remarks>
/// <code>
///  start      Members     Applied   root's password
///  a with P   a:P                   stays            nothing shows that P is a change
///  b with P   a:P b:P               stays
///  a with Q   b:P a:Q     P Q       becomes Q
///  b with P   b:P a:Q     P Q       stays            b still has the old file
///  b with Q   a:Q b:Q     P Q       stays            Q was applied, and an administrator may have replaced it since
///  a with P   b:Q a:P     Q P       becomes P        a had the newest password, so this is a change back
/// </code>
/// </remarks>
/// <param name="Members">The oldest start first. It includes some former members, whose names may return.</param>
/// <param name="Applied">The fingerprints that a change has set or replaced, the newest last.</param>
internal sealed record GivenPasswords(ImmutableArray<GivenPassword> Members, ImmutableArray<string> Applied)
{
    /// <summary>The limit of former members, and of applied passwords, that are remembered.</summary>
    public const int MaxPast = 32;

    /// <summary>The length of <c>$2a$10$</c> and the salt, with which a bcrypt hash begins.</summary>
    private const int SaltLength = 29;

    public static readonly GivenPasswords None = new([], []);

    /// <summary>The salt of all fingerprints; null before the first.</summary>
    [JsonIgnore]
    public string? Salt => Members is [var first, ..] ? first.Fingerprint[..SaltLength] : null;

    /// <exception cref="JsonException">The text is malformed.</exception>
    public static GivenPasswords Parse(string json) =>
        json.Length == 0 ? None : JsonSerializer.Deserialize(json, GivenPasswordsJson.Default.GivenPasswords) ?? None;

    public string ToJson() => Members.IsEmpty ? "" : JsonSerializer.Serialize(this, GivenPasswordsJson.Default.GivenPasswords);

    /// <summary>Whether a fingerprint can be compared with the others.</summary>
    public bool Fits(string fingerprint) => fingerprint.Length > SaltLength && fingerprint.StartsWith(Salt ?? "", StringComparison.Ordinal);

    /// <summary>Whether the password with which a member starts is a change, and so replaces that of root.</summary>
    /// <param name="cluster">The present members.</param>
    public bool IsChange(GivenPassword given, MemberSet cluster)
    {
        var before = Before(given, cluster);
        if (Applied.Contains(given.Fingerprint))
        {
            // A member that has lost its data may have come back with any old file.
            var hadNewest = before?.MemberId == given.MemberId && before.Fingerprint == Applied[^1];
            return hadNewest && given.Fingerprint != Applied[^1];
        }

        if (before is not null)
        {
            return before.Fingerprint != given.Fingerprint;
        }

        // A new member changes nothing, unless it begins a restored cluster.
        return !Members.IsEmpty && Members.All(other => IsFormer(other, cluster) && other.Fingerprint != given.Fingerprint);
    }

    /// <summary>Records a start.</summary>
    /// <param name="cluster">The present members.</param>
    public GivenPasswords With(GivenPassword given, MemberSet cluster)
    {
        var before = Before(given, cluster);
        var others = Members.Where(other => other != before).ToList();
        var former = others.Where(other => IsFormer(other, cluster)).TakeLast(MaxPast);
        ImmutableArray<GivenPassword> members = [.. former, .. others.Where(other => !IsFormer(other, cluster)), given];
        if (!IsChange(given, cluster))
        {
            return this with { Members = members };
        }

        var replaced = (before ?? Members[^1]).Fingerprint;
        var earlier = Applied.Union([replaced]).Where(fingerprint => fingerprint != given.Fingerprint);
        return new GivenPasswords(members, [.. earlier.TakeLast(MaxPast), given.Fingerprint]);
    }

    private static bool IsFormer(GivenPassword given, MemberSet cluster) => cluster.Find(new NodeId(given.MemberId)) is null;

    /// <summary>Finds the last start of this member, or else of the one whose name it has taken.</summary>
    private GivenPassword? Before(GivenPassword given, MemberSet cluster) =>
        Members.FirstOrDefault(other => other.MemberId == given.MemberId)
        ?? Members.LastOrDefault(other => other.MemberName == given.MemberName && IsFormer(other, cluster));
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(GivenPasswords))]
internal sealed partial class GivenPasswordsJson : JsonSerializerContext;
