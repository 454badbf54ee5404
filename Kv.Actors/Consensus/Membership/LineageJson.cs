using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Converts a <see cref="Lineage"/> to JSON and back: its form in log entries, checkpoints, backups, the identity file and member lists.</summary>
/// <remarks><code>
///  {"id":"9e6f0c1d22b4a870","origin":3,"basis":"4be1f00a3c5d7e21","ancestors":["5c0d9a7713f2e684"],"firstRevision":3103200000000,
///   "cluster":"cdf818194e3a8c32","createdAt":1798257600000,"token":"etcd-cluster"}
/// </code>
/// It may also have <c>"forks":[{"lineage":"5c0d9a7713f2e684","revision":1234}]</c>, <c>"mayHideNewerData":true</c>, <c>"inheritsLeases":true</c> and
/// <c>"keepsHistory":true</c>.
/// A fork may have <c>"index"</c>, <c>"time"</c> and <c>"servedAt"</c>, which release 0.2.0 ignores.
/// </remarks>
internal static class LineageJson
{
    /// <summary>Serializes a lineage; <see cref="Lineage.None"/> becomes the empty string.</summary>
    public static string ToJson(this Lineage lineage) => lineage == Lineage.None ? "" : Encoding.UTF8.GetString(MemberJson.Bytes(json => Write(json, lineage)));

    /// <summary>Parses the output of <see cref="ToJson"/>.</summary>
    /// <exception cref="JsonException">It is not a lineage.</exception>
    public static Lineage Parse(string json) => json.Length == 0 ? Lineage.None : Read(MemberJson.Parse(Encoding.UTF8.GetBytes(json)));

    /// <summary>Writes a lineage as an object.</summary>
    public static void Write(Utf8JsonWriter json, Lineage lineage)
    {
        json.WriteStartObject();
        json.WriteString("id", Hex(lineage.Id));
        json.WriteNumber("origin", (int)lineage.Origin);
        json.WriteString("basis", Hex(lineage.Basis));
        json.WriteStartArray("ancestors");
        foreach (var ancestor in lineage.Ancestors)
        {
            json.WriteStringValue(Hex(ancestor));
        }

        json.WriteEndArray();
        json.WriteNumber("firstRevision", lineage.FirstRevision);
        json.WriteString("cluster", Hex(lineage.Cluster.Value));
        json.WriteNumber("createdAt", lineage.CreatedAt);
        json.WriteString("token", lineage.Token);
        if (lineage.MayHideNewerData)
        {
            json.WriteBoolean("mayHideNewerData", true);
        }

        if (lineage.InheritsLeases)
        {
            json.WriteBoolean("inheritsLeases", true);
        }

        if (lineage.KeepsHistory)
        {
            json.WriteBoolean("keepsHistory", true);
        }

        if (!lineage.Forks.IsEmpty)
        {
            json.WriteStartArray("forks");
            foreach (var fork in lineage.Forks)
            {
                Write(json, fork);
            }

            json.WriteEndArray();
        }

        json.WriteEndObject();
    }

    /// <summary>Reads an object.</summary>
    /// <exception cref="JsonException">It is not a lineage.</exception>
    public static Lineage Read(JsonElement json)
    {
        var origin = Number(json, "origin");
        return new Lineage(
            Id(MemberJson.Field(json, "id", JsonValueKind.String)),
            origin <= (long)LineageOrigin.Forced ? (LineageOrigin)origin : throw new JsonException($"{origin} is not the origin of a lineage."),
            Id(MemberJson.Field(json, "basis", JsonValueKind.String)))
        {
            Ancestors = MemberJson.Field(json, "ancestors", JsonValueKind.Array) is { } ancestors
                ? [.. ancestors.EnumerateArray().Select(static id => Id(id))]
                : [],
            Forks = MemberJson.Field(json, "forks", JsonValueKind.Array) is { } forks ? [.. forks.EnumerateArray().Select(Fork)] : [],
            MayHideNewerData = MemberJson.Field(json, "mayHideNewerData", JsonValueKind.True, JsonValueKind.False) is { ValueKind: JsonValueKind.True },
            InheritsLeases = MemberJson.Flag(json, "inheritsLeases") ?? false,
            KeepsHistory = MemberJson.Flag(json, "keepsHistory") ?? false,
            FirstRevision = Number(json, "firstRevision"),
            Cluster = new ClusterId(Id(MemberJson.Field(json, "cluster", JsonValueKind.String))),
            CreatedAt = Number(json, "createdAt"),
            Token = MemberJson.Text(MemberJson.Field(json, "token", JsonValueKind.String)) ?? "",
        };
    }

    private static void Write(Utf8JsonWriter json, LineageFork fork)
    {
        json.WriteStartObject();
        json.WriteString("lineage", Hex(fork.Lineage));
        json.WriteNumber("revision", fork.Revision);
        if (fork.Index > 0)
        {
            json.WriteNumber("index", fork.Index);
        }

        if (fork.Time is { } time)
        {
            json.WriteNumber("time", time);
        }

        if (fork.ServedAt is { } servedAt)
        {
            json.WriteNumber("servedAt", servedAt);
        }

        json.WriteEndObject();
    }

    private static LineageFork Fork(JsonElement json) => new(Id(MemberJson.Field(json, "lineage", JsonValueKind.String)), Number(json, "revision"))
    {
        Index = (ulong)(OptionalNumber(json, "index") ?? 0),
        Time = OptionalNumber(json, "time"),
        ServedAt = OptionalNumber(json, "servedAt"),
    };

    private static long? OptionalNumber(JsonElement json, string name) =>
        MemberJson.Field(json, name, JsonValueKind.Number) is null ? null : Number(json, name);

    private static string Hex(ulong id) => id.ToString("x16", CultureInfo.InvariantCulture);

    private static ulong Id(JsonElement? text) =>
        text is { ValueKind: JsonValueKind.String }
            && ulong.TryParse(MemberJson.Text(text), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new JsonException("A lineage has an id that is not a hex number.");

    private static long Number(JsonElement json, string name) =>
        MemberJson.Field(json, name, JsonValueKind.Number) is { } field && field.TryGetInt64(out var number) && number >= 0
            ? number
            : throw new JsonException($"The {name} of a lineage is not a number of 0 or more.");
}
