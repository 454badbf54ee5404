using System.Buffers;
using System.Text.Json;

namespace Kv.Actors.Membership;

/// <summary>A member, or a change of one, as JSON in etcd's field names: the form in bucket <c>members</c>, log entries and the identity file.</summary>
/// <remarks><code>
///  {"id":9,"peerURLs":["http://a:2380"],"isLearner":true,"name":"a","clientURLs":["http://a:2379"],
///   "isPromote":true,"maxLearners":1,"dataVersion":2,"keyMemoryBytes":50331648,"staysOut":true,"isReplica":true,"key":"q83v…"}
/// </code>
/// All fields except <c>id</c> and <c>peerURLs</c> are omitted when empty. They are read and written by hand, because building a serializer's metadata would
/// take longer at each start than processing all the records.
/// </remarks>
internal readonly record struct MemberJson(ulong Id, IReadOnlyList<string>? PeerUrls)
{
    public bool? IsLearner { get; init; }

    public string? Name { get; init; }

    public IReadOnlyList<string>? ClientUrls { get; init; }

    public bool? IsPromote { get; init; }

    /// <summary>The newest data version that the member supports. etcd does not have this field.</summary>
    public int? DataVersion { get; init; }

    /// <summary>The member's limit for the memory of keys. etcd does not have this field.</summary>
    public long? KeyMemoryBytes { get; init; }

    /// <summary>The learner limit. etcd does not have this field.</summary>
    public int? MaxLearners { get; init; }

    /// <summary>Whether automatic joins at a removed member's URLs are blocked. etcd does not have this field.</summary>
    public bool? StaysOut { get; init; }

    /// <summary>Whether a learner is a replica. etcd does not have this field.</summary>
    public bool? IsReplica { get; init; }

    /// <summary>The fingerprint of the member's public key. etcd does not have this field.</summary>
    public string? Key { get; init; }

    /// <summary>Returns the JSON that <paramref name="write"/> writes.</summary>
    public static byte[] Bytes(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            write(json);
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Parses one JSON value, with nothing after it.</summary>
    /// <exception cref="JsonException">The input is not a single JSON value.</exception>
    public static JsonElement Parse(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        var element = JsonElement.ParseValue(ref reader);
        return !reader.Read() ? element : throw new JsonException($"Unexpected {reader.TokenType} after the value.");
    }

    /// <summary>Finds a field; returns null if it is missing or is JSON null.</summary>
    /// <exception cref="JsonException">The field has another type, or <paramref name="json"/> is not an object.</exception>
    public static JsonElement? Field(JsonElement json, string name, params ReadOnlySpan<JsonValueKind> kinds)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            throw new JsonException($"Expected an object, found {json.ValueKind}.");
        }

        if (!json.TryGetProperty(name, out var field) || field.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        return kinds.Contains(field.ValueKind) ? field : throw new JsonException($"{name} is {field.ValueKind}.");
    }

    /// <summary>Reads a record.</summary>
    /// <exception cref="JsonException">The JSON is not a valid record.</exception>
    public static MemberJson Read(JsonElement json)
    {
        var id = 0UL;
        if (Field(json, "id", JsonValueKind.Number) is { } number && !number.TryGetUInt64(out id))
        {
            throw new JsonException($"{number} is not a valid id.");
        }

        return new MemberJson(id, Texts(json, "peerURLs"))
        {
            IsLearner = Flag(json, "isLearner"),
            Name = Text(Field(json, "name", JsonValueKind.String)),
            ClientUrls = Texts(json, "clientURLs"),
            IsPromote = Flag(json, "isPromote"),
            MaxLearners = Number(json, "maxLearners"),
            DataVersion = Number(json, "dataVersion"),
            KeyMemoryBytes = LongNumber(json, "keyMemoryBytes"),
            StaysOut = Flag(json, "staysOut"),
            IsReplica = Flag(json, "isReplica"),
            Key = Text(Field(json, "key", JsonValueKind.String)),
        };
    }

    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteNumber("id", Id);
        if (PeerUrls is null)
        {
            json.WriteNull("peerURLs");
        }
        else
        {
            WriteTexts(json, "peerURLs", PeerUrls);
        }

        if (IsLearner is { } isLearner)
        {
            json.WriteBoolean("isLearner", isLearner);
        }

        if (Name is not null)
        {
            json.WriteString("name", Name);
        }

        if (ClientUrls is not null)
        {
            WriteTexts(json, "clientURLs", ClientUrls);
        }

        if (IsPromote is { } isPromote)
        {
            json.WriteBoolean("isPromote", isPromote);
        }

        if (MaxLearners is { } maxLearners)
        {
            json.WriteNumber("maxLearners", maxLearners);
        }

        if (DataVersion is { } dataVersion)
        {
            json.WriteNumber("dataVersion", dataVersion);
        }

        if (KeyMemoryBytes is { } keyMemoryBytes)
        {
            json.WriteNumber("keyMemoryBytes", keyMemoryBytes);
        }

        if (StaysOut is { } staysOut)
        {
            json.WriteBoolean("staysOut", staysOut);
        }

        if (IsReplica is { } isReplica)
        {
            json.WriteBoolean("isReplica", isReplica);
        }

        if (Key is not null)
        {
            json.WriteString("key", Key);
        }

        json.WriteEndObject();
    }

    public static bool? Flag(JsonElement json, string name) => Field(json, name, JsonValueKind.True, JsonValueKind.False)?.GetBoolean();

    private static int? Number(JsonElement json, string name) => LongNumber(json, name) switch
    {
        < int.MinValue or > int.MaxValue => throw new JsonException($"{name} is out of range."),
        var number => (int?)number,
    };

    private static long? LongNumber(JsonElement json, string name)
    {
        if (Field(json, name, JsonValueKind.Number) is not { } field)
        {
            return null;
        }

        return field.TryGetInt64(out var number) ? number : throw new JsonException($"{name} is {field}.");
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IReadOnlyList<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    private static List<string>? Texts(JsonElement json, string name)
    {
        if (Field(json, name, JsonValueKind.Array) is not { } array)
        {
            return null;
        }

        var texts = new List<string>();
        foreach (var item in array.EnumerateArray())
        {
            texts.Add(item.ValueKind == JsonValueKind.String ? Text(item)! : throw new JsonException($"{item.ValueKind} in {name}."));
        }

        return texts;
    }

    /// <summary>Reads a string; null if there is none.</summary>
    /// <exception cref="JsonException">The string is not valid Unicode.</exception>
    public static string? Text(JsonElement? text)
    {
        try
        {
            return text?.GetString();
        }
        catch (InvalidOperationException invalid)
        {
            throw new JsonException("A string is not valid Unicode.", invalid);     // an unpaired surrogate
        }
    }
}
