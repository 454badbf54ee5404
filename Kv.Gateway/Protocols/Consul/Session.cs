using System.Buffers;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Gateway.Consul;

/// <summary>A session: a lease that holds locks, and ends with its checks.</summary>
/// <param name="Id">A UUID.</param>
/// <param name="Name">The client's name for it.</param>
/// <param name="Node">The node that it belongs to.</param>
/// <param name="LockDelay">How long nobody may acquire its keys after its end.</param>
/// <param name="Behavior"><see cref="Releases"/> or <see cref="Deletes"/>: what becomes of its keys then.</param>
/// <param name="Ttl">As given; empty without one.</param>
/// <param name="NodeChecks">The node's checks with which it ends.</param>
/// <param name="ServiceChecks">The services' checks with which it ends.</param>
internal sealed record Session(string Id, string Name, string Node, TimeSpan LockDelay, string Behavior, string Ttl, string[] NodeChecks, string[] ServiceChecks)
{
    /// <summary>The behaviours.</summary>
    public const string Releases = "release", Deletes = "delete";

    /// <summary>Length of an id.</summary>
    public const int IdLength = 36;

    /// <summary>Its key in the store; null before it is stored.</summary>
    public KeyVersion? Stored { get; private init; }

    /// <summary>Its lease.</summary>
    public LeaseId Lease => Stored?.Lease ?? LeaseId.None;

    /// <summary>Finds a session.</summary>
    /// <exception cref="ConsulRefusal">The id is none.</exception>
    public static Session? Find(MvccRoot kv, string id) =>
        id.Length != IdLength ? throw ConsulRefusal.Error($"failed session lookup: index error: UUID must be {IdLength} characters")
        : kv.Get(ConsulKeys.In(ConsulKeys.Session, id)) is { } stored ? Read(stored) : null;

    /// <summary>Lists all sessions by id.</summary>
    public static IEnumerable<Session> List(MvccRoot kv) => kv.Range(new RangeQuery(KeyRange.Prefix(ConsulKeys.Session))).Value!.Kvs.ToArray().Select(Read);

    /// <summary>Writes it as the API and the store have it; the store without the indexes, which it has itself.</summary>
    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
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

        if (Stored is not null)
        {
            json.WriteNumber("CreateIndex"u8, Stored.CreateRevision);
            json.WriteNumber("ModifyIndex"u8, Stored.ModRevision);
        }

        json.WriteEndObject();
    }

    /// <summary>Writes it for the store.</summary>
    public byte[] ToJson()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            WriteTo(json);
        }

        return bytes.WrittenSpan.ToArray();
    }

    private static Session Read(KeyVersion stored)
    {
        var json = ConsulJson.Parse(stored.ReadValue().Span);
        return new Session(
            json.Text("ID"), json.Text("Name"), json.Text("Node"), json.Duration("LockDelay") ?? default, json.Text("Behavior"), json.Text("TTL"),
            json.Texts("NodeChecks"), [.. json.List("ServiceChecks").Select(static check => check.Text("ID"))])
        { Stored = stored };
    }
}
