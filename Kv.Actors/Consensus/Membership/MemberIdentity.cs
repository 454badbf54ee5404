using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>
/// The identity of the member that owns a data directory. It is written once the log exists, so that later starts do not need the flags of the first start and
/// know which log to expect.
/// </summary>
/// <remarks><code>
///  {"member":"8211f1d0f64f3269","cluster":"ef37ad9dc622a7c4","log":"0b3c…-…","logAfter":1,"founders":[{"id":…,"peerURLs":[…],"name":"a"}],"known":[…],
///   "removed":true,"backupSecret":"9f86…","lineage":{…}}
/// </code></remarks>
/// <param name="InitialMembers">The initial members of a new cluster; empty for a member that joined.</param>
/// <param name="Known">The members that this member was told about when it joined or, if it was removed, the last members that it knew.</param>
/// <param name="Removed">Whether the member was removed from its cluster, and may not start again.</param>
internal sealed record MemberIdentity(
    NodeId Member, ClusterId Cluster, ImmutableArray<ClusterMember> InitialMembers, ImmutableArray<ClusterMember> Known, bool Removed = false)
{
    /// <summary>The identity of its log; null before the first start on a directory that was taken over from etcd.</summary>
    public Guid? Log { get; init; }

    /// <summary>
    /// The sequence number of the journal's last event before this log started; a checkpoint held the events up to it. 0 for a log that starts at the
    /// beginning.
    /// </summary>
    public long LogAfter { get; init; }

    /// <summary>Whether the member was readmitted without its data, and requests its own promotion to voter.</summary>
    public bool Rejoined { get; init; }

    /// <summary>Whether the readmitted member was a learner before, and remains one until it is promoted explicitly.</summary>
    public bool StaysLearner { get; init; }

    /// <summary>The history that the data belongs to.</summary>
    public Lineage Lineage { get; init; } = Lineage.None;

    /// <summary>Whether the member got its id from a list that may have been outdated, so that the id may have served before.</summary>
    public bool MayHaveServed { get; init; }

    /// <summary>The secret that proves that the member has the backup from which its cluster was restored; empty without one.</summary>
    public string BackupSecret { get; init; } = "";

    /// <summary>The members that the identity names, this one included.</summary>
    public IEnumerable<ClusterMember> Members => Known.Concat(InitialMembers).DistinctBy(static member => member.Id);

    /// <summary>Writes the identity as JSON.</summary>
    public byte[] ToJson() => MemberJson.Bytes(json =>
    {
        json.WriteStartObject();
        json.WriteString("member", Member.ToString());
        json.WriteString("cluster", Cluster.ToString());
        if (Log is { } log)
        {
            json.WriteString("log", log);
            json.WriteNumber("logAfter", LogAfter);
        }

        Write(json, "founders", InitialMembers);
        Write(json, "known", Known);
        if (Removed)
        {
            json.WriteBoolean("removed", true);
        }

        if (Rejoined)
        {
            json.WriteBoolean("rejoined", true);
        }

        if (StaysLearner)
        {
            json.WriteBoolean("staysLearner", true);
        }

        if (MayHaveServed)
        {
            json.WriteBoolean("mayHaveServed", true);
        }

        if (BackupSecret.Length > 0)
        {
            json.WriteString("backupSecret", BackupSecret);
        }

        if (Lineage != Lineage.None)
        {
            json.WritePropertyName("lineage");
            LineageJson.Write(json, Lineage);
        }

        json.WriteEndObject();
    });

    /// <summary>Reads an identity from JSON.</summary>
    /// <exception cref="JsonException">The JSON is not a valid identity.</exception>
    public static MemberIdentity FromJson(ReadOnlySpan<byte> json)
    {
        var read = MemberJson.Parse(json);
        return new MemberIdentity(
            new NodeId(Id(read, "member")), new ClusterId(Id(read, "cluster")),
            ReadMembers(read, "founders") ?? throw new JsonException("The identity has no \"founders\" field."),
            ReadMembers(read, "known") ?? [], MemberJson.Flag(read, "removed") ?? false)
        {
            Log = MemberJson.Field(read, "log", JsonValueKind.String) switch
            {
                null => null,
                { } log when log.TryGetGuid(out var id) => id,
                _ => throw new JsonException("log is not a valid id."),
            },
            Rejoined = MemberJson.Flag(read, "rejoined") ?? false,
            StaysLearner = MemberJson.Flag(read, "staysLearner") ?? false,
            MayHaveServed = MemberJson.Flag(read, "mayHaveServed") ?? false,
            BackupSecret = MemberJson.Text(MemberJson.Field(read, "backupSecret", JsonValueKind.String)) ?? "",
            Lineage = MemberJson.Field(read, "lineage", JsonValueKind.Object) is { } lineage ? LineageJson.Read(lineage) : Lineage.None,
            LogAfter = MemberJson.Field(read, "logAfter", JsonValueKind.Number) switch
            {
                null => 0,
                { } after when after.TryGetInt64(out var number) => number,
                _ => throw new JsonException("logAfter is not a valid number."),
            },
        };
    }

    private static void Write(Utf8JsonWriter json, string name, ImmutableArray<ClusterMember> members)
    {
        json.WriteStartArray(name);
        foreach (var member in members)
        {
            member.Record().Write(json);
        }

        json.WriteEndArray();
    }

    private static ulong Id(JsonElement json, string name) =>
        ulong.TryParse(
            MemberJson.Text(MemberJson.Field(json, name, JsonValueKind.String)), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new JsonException($"{name} is not a valid id.");

    private static ImmutableArray<ClusterMember>? ReadMembers(JsonElement json, string name) =>
        MemberJson.Field(json, name, JsonValueKind.Array) is { } members
            ? [.. members.EnumerateArray().Select(static member => ClusterMember.From(MemberJson.Read(member)))]
            : null;

    /// <inheritdoc/>
    public bool Equals(MemberIdentity? other) => other is not null && ToJson().AsSpan().SequenceEqual(other.ToJson());

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Member, Cluster, Removed);
}
