using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Actors.Membership;

/// <summary>Converts an <see cref="IncarnationRecord"/> to the JSON of its file and back.</summary>
/// <remarks><code>
///  {"file":[1765990512123456789,0],"runs":[1765990512000,1765990513000],"directory":639015873130000000,"log":1765990513000,"log-file":[1765990512123450000,0],
///   "doubt":"…","least-log-for-vote":[3,120],"lossy-term":4,"stopped-at":131,"fences":{"8211f1d0f64f3269":1765990500300},
///   "needed-revision":3103200000000,"peers":{"8211f1d0f64f3269":[1765990500000]}}
/// </code>
/// <c>file</c> identifies the file that the record was written to, and <c>log-file</c> the file next to the log, each by creation time and inode. Earlier
/// releases omit both fields. Those up to 0.4.0 ignore <c>stopped-at</c> and <c>fences</c>, and drop them when they start.
/// </remarks>
public static class IncarnationRecordJson
{
    /// <summary>Writes the record as JSON.</summary>
    /// <param name="file">The file that it is written into.</param>
    public static byte[] ToJson(this IncarnationRecord record, FileIdentity file = default)
    {
        ArgumentNullException.ThrowIfNull(record);
        return MemberJson.Bytes(json =>
        {
            json.WriteStartObject();
            Write(json, "file", file);
            Write(json, "runs", record.Incarnations);
            json.WriteNumber("directory", record.DirectoryMadeAt);
            json.WriteNumber("log", record.LogIncarnation);
            Write(json, "log-file", record.LogFile);
            if (record.Doubt is not null)
            {
                json.WriteString("doubt", record.Doubt);
            }

            if (record.LeastLogForVote is { Term: > 0 } least)
            {
                json.WriteStartArray("least-log-for-vote");
                json.WriteNumberValue(least.Term);
                json.WriteNumberValue(least.Index);
                json.WriteEndArray();
            }

            if (record.LossyTerm > 0)
            {
                json.WriteNumber("lossy-term", record.LossyTerm);
            }

            if (record.NeededRevision > 0)
            {
                json.WriteNumber("needed-revision", record.NeededRevision);
            }

            if (record.StoppedAt > 0)
            {
                json.WriteNumber("stopped-at", record.StoppedAt);
            }

            WriteFences(json, record.Fences);
            json.WriteStartObject("peers");
            foreach (var (member, incarnations) in record.Peers)
            {
                Write(json, new NodeId(member).ToString(), incarnations);
            }

            json.WriteEndObject();
            json.WriteEndObject();
        });
    }

    /// <summary>Reads a record from JSON.</summary>
    /// <exception cref="JsonException">The JSON is not a valid record.</exception>
    public static IncarnationRecord FromJson(ReadOnlySpan<byte> json) => FromJson(json, out _);

    /// <summary>Reads a record from JSON.</summary>
    /// <param name="json">A file's content.</param>
    /// <param name="file">The identity of the file that it was written to; the default value if the record has none.</param>
    /// <exception cref="JsonException">The JSON is not a valid record.</exception>
    public static IncarnationRecord FromJson(ReadOnlySpan<byte> json, out FileIdentity file)
    {
        var read = MemberJson.Parse(json);
        var peers = ImmutableSortedDictionary.CreateBuilder<ulong, ImmutableArray<ulong>>();
        foreach (var peer in MemberJson.Field(read, "peers", JsonValueKind.Object)?.EnumerateObject() ?? default)
        {
            peers[IdOf(peer)] = Incarnations(peer.Value, peer.Name);
        }

        file = Identity(read, "file");
        return new IncarnationRecord(
            Incarnations(MemberJson.Field(read, "runs", JsonValueKind.Array), "runs"),
            MemberJson.Field(read, "directory", JsonValueKind.Number) is { } made && made.TryGetInt64(out var ticks)
                ? ticks
                : throw new JsonException("directory is not a valid time."),
            MemberJson.Text(MemberJson.Field(read, "doubt", JsonValueKind.String)), peers.ToImmutable())
        {
            LogIncarnation = NumberOrZero(read, "log", "run number"),
            LogFile = Identity(read, "log-file"),
            LossyTerm = NumberOrZero(read, "lossy-term", "term"),
            NeededRevision = NumberOrZero(read, "needed-revision", "revision"),
            StoppedAt = NumberOrZero(read, "stopped-at", "index"),
            Fences = Fences(read),
            LeastLogForVote = MemberJson.Field(read, "least-log-for-vote", JsonValueKind.Array) is { } least ? Position(least) : default,
        };
    }

    private static ulong IdOf(JsonProperty member) =>
        ulong.TryParse(member.Name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            ? id
            : throw new JsonException($"{member.Name} is not a valid id.");

    private static void WriteFences(Utf8JsonWriter json, ImmutableSortedDictionary<ulong, ulong> fences)
    {
        if (fences.IsEmpty)
        {
            return;
        }

        json.WriteStartObject("fences");
        foreach (var (member, fence) in fences)
        {
            json.WriteNumber(new NodeId(member).ToString(), fence);
        }

        json.WriteEndObject();
    }

    private static ImmutableSortedDictionary<ulong, ulong> Fences(JsonElement read)
    {
        var fences = ImmutableSortedDictionary.CreateBuilder<ulong, ulong>();
        if (MemberJson.Field(read, "fences", JsonValueKind.Object) is { } members)
        {
            foreach (var member in members.EnumerateObject())
            {
                fences[IdOf(member)] = NumberOrZero(members, member.Name, "rollback marker");
            }
        }

        return fences.ToImmutable();
    }

    private static ulong NumberOrZero(JsonElement read, string name, string meaning)
    {
        if (MemberJson.Field(read, name, JsonValueKind.Number) is not { } field)
        {
            return 0;
        }

        return field.TryGetUInt64(out var number) ? number : throw new JsonException($"{name} is not a valid {meaning}.");
    }

    private static (ulong Term, ulong Index) Position(JsonElement value)
    {
        var numbers = value.EnumerateArray()
            .Select(static item => item.ValueKind == JsonValueKind.Number && item.TryGetUInt64(out var number) ? number : 0)
            .ToArray();
        return numbers is [> 0 and var term, var index] ? (term, index) : throw new JsonException("least-log-for-vote is not a valid term and index.");
    }

    private static void Write(Utf8JsonWriter json, string name, FileIdentity file)
    {
        if (file == default)
        {
            return;
        }

        json.WriteStartArray(name);
        json.WriteNumberValue(file.Born);
        json.WriteNumberValue(file.Inode);
        json.WriteEndArray();
    }

    private static FileIdentity Identity(JsonElement read, string name)
    {
        if (MemberJson.Field(read, name, JsonValueKind.Array) is not { } identity)
        {
            return default;
        }

        return identity.GetArrayLength() == 2
            && identity[0].ValueKind == JsonValueKind.Number && identity[0].TryGetInt64(out var born)
            && identity[1].ValueKind == JsonValueKind.Number && identity[1].TryGetUInt64(out var inode)
            ? new FileIdentity(born, inode)
            : throw new JsonException($"{name} is not a valid file identity.");
    }

    private static void Write(Utf8JsonWriter json, string name, ImmutableArray<ulong> incarnations)
    {
        json.WriteStartArray(name);
        foreach (var incarnation in incarnations)
        {
            json.WriteNumberValue(incarnation);
        }

        json.WriteEndArray();
    }

    private static ImmutableArray<ulong> Incarnations(JsonElement? value, string name)
    {
        if (value is not { ValueKind: JsonValueKind.Array } array)
        {
            throw new JsonException($"{name} is not a list of run numbers.");
        }

        var incarnations = array.EnumerateArray()
            .Select(item =>
                item.ValueKind == JsonValueKind.Number && item.TryGetUInt64(out var incarnation) && incarnation > 0
                    ? incarnation
                    : throw new JsonException($"{name} has {item}, which is not a valid run number."))
            .ToImmutableArray();
        return incarnations.IsEmpty || !incarnations.SequenceEqual(incarnations.Distinct().Order())
            ? throw new JsonException($"{name} is not an ascending list of run numbers.")
            : incarnations;
    }
}
