using System.Buffers;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>A session: a lease that can hold locks, and that ends when one of its health checks fails.</summary>
/// <param name="Id">A UUID.</param>
/// <param name="Name">A display name.</param>
/// <param name="Node">The node that the session belongs to.</param>
/// <param name="LockDelay">How long its locks cannot be acquired after it ends.</param>
/// <param name="Behavior">What happens to its keys when it ends: <see cref="Releases"/> or <see cref="Deletes"/>.</param>
/// <param name="Ttl">The TTL as the client wrote it; empty for none.</param>
/// <param name="NodeChecks">The ids of the node checks that it depends on.</param>
/// <param name="ServiceChecks">The ids of the service checks that it depends on.</param>
internal sealed record Session(
    string Id, string Name, string Node, TimeSpan LockDelay, string Behavior, string Ttl, string[] NodeChecks, string[] ServiceChecks)
{
    /// <summary>The values of <see cref="Behavior"/>.</summary>
    public const string Releases = "release", Deletes = "delete";

    public const int IdLength = 36;

    /// <summary>The session's key in the store; null before the session is created.</summary>
    public KeyVersion? Stored { get; private init; }

    /// <summary>The user who created the session; empty if auth was disabled, or a member of 0.1.0 created it.</summary>
    public string Owner { get; init; } = "";

    /// <summary>For each check id, the key of the node or instance that has the check. Ids need not be unique. The sessions of 0.1.0 lack it.</summary>
    public IReadOnlyDictionary<string, string?>? CheckRecords { get; init; }

    /// <summary>The ids of all checks that the session depends on.</summary>
    public IEnumerable<string> Checks => NodeChecks.Concat(ServiceChecks).Distinct();

    /// <summary>The lease that the session and its locks are attached to.</summary>
    public LeaseId Lease => Stored?.Lease ?? LeaseId.None;

    /// <summary>Returns Consul's error for a malformed session id, or null.</summary>
    public static ConsulError? ValidateId(string id) =>
        id.Length == IdLength ? null : ConsulError.Invalid($"failed session lookup: index error: UUID must be {IdLength} characters");

    /// <summary>Finds a session. A malformed record counts as missing.</summary>
    public static Session? Find(MvccRoot kv, string id) => kv.Get(ConsulKeys.In(ConsulKeys.Session, id)) is { } stored ? Read(stored) : null;

    /// <summary>Lists all sessions, sorted by id. A client may see only those of <see cref="SessionAccess.List"/>.</summary>
    public static IEnumerable<Session> List(MvccRoot kv) =>
        kv.Range(new RangeQuery(KeyRange.Prefix(ConsulKeys.Session))).Value!.Kvs.ToArray().Select(Read).OfType<Session>();

    /// <summary>Writes the session as Consul's API returns it.</summary>
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        WriteFields(json);
        if (Stored is not null)
        {
            json.WriteNumber("CreateIndex"u8, Stored.CreateRevision);
            json.WriteNumber("ModifyIndex"u8, Stored.ModRevision);
        }

        json.WriteEndObject();
    }

    /// <summary>Returns the stored form: that of the API, with the owner and the checks' records in place of the indexes.</summary>
    public byte[] ToJson()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            WriteFields(json);
            if (Owner.Length > 0)
            {
                json.WriteString("Owner"u8, Owner);
            }

            if (CheckRecords is { Count: > 0 })
            {
                json.WriteStartObject("CheckRecords"u8);
                foreach (var (check, record) in CheckRecords.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
                {
                    json.WriteString(check, record);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Decodes a value under <see cref="ConsulKeys.Session"/>. Returns null if it is malformed, or has the id of another key.</summary>
    public static Session? Read(KeyVersion stored)
    {
        if (StoredJson.Parse(stored.ReadValue().Span, StoredJson.Default.StoredSession) is not { Id: { Length: > 0 } id } json
            || !stored.Key.AsSpan().SequenceEqual(ConsulKeys.In(ConsulKeys.Session, id)))
        {
            return null;
        }

        string[] nodeChecks = [.. (json.NodeChecks ?? []).Select(static check => check ?? "")];
        string[] serviceChecks = [.. (json.ServiceChecks ?? []).Select(static check => check?.Id ?? "")];
        var lockDelay = TimeSpan.FromTicks(json.LockDelay / 100);
        return new Session(id, json.Name ?? "", json.Node ?? "", lockDelay, json.Behavior ?? "", json.Ttl ?? "", nodeChecks, serviceChecks)
        {
            Stored = stored,
            Owner = json.Owner ?? "",
            CheckRecords = json.CheckRecords,
        };
    }

    private void WriteFields(Utf8JsonWriter json)
    {
        json.WriteString("ID"u8, Id);
        json.WriteString("Name"u8, Name);
        json.WriteString("Node"u8, Node);
        json.WriteNumber("LockDelay"u8, LockDelay.Ticks * 100);
        json.WriteString("Behavior"u8, Behavior);
        json.WriteString("TTL"u8, Ttl);
        json.WriteStartArray("NodeChecks"u8);
        foreach (var check in NodeChecks)
        {
            json.WriteStringValue(check);
        }

        json.WriteEndArray();
        if (ServiceChecks.Length == 0)
        {
            json.WriteNull("ServiceChecks"u8);
        }
        else
        {
            json.WriteStartArray("ServiceChecks"u8);
            foreach (var check in ServiceChecks)
            {
                json.WriteStartObject();
                json.WriteString("ID"u8, check);
                json.WriteString("Namespace"u8, "");
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }
    }
}
