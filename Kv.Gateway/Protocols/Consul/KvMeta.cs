using System.Buffers;
using System.Text.Json;

namespace Kv.Gateway.Consul;

/// <summary>The flags and the lock of a key. Stored only where it says anything: a key that etcdctl wrote has none.</summary>
/// <remarks><code>
///  {"Flags":7,"LockIndex":2,"Session":"adf4238a-882b-9ddc-4a9d-5b6758e4159e","LockDelay":15000000000,"Behavior":"release"}
/// </code>
/// The session stays here when it ends, until somebody has settled what follows from that: <see cref="LockKeeper"/>.
/// </remarks>
/// <param name="Flags">The client's own number.</param>
/// <param name="LockIndex">How often the key was acquired since it was last set.</param>
/// <param name="Session">The session that acquired it last and has not released it; empty for none.</param>
/// <param name="LockDelay">How long nobody may acquire the key when that session ends.</param>
/// <param name="IsDeleted">Whether the key is deleted with it.</param>
internal sealed record KvMeta(ulong Flags = 0, ulong LockIndex = 0, string Session = "", TimeSpan LockDelay = default, bool IsDeleted = false)
{
    /// <summary>That of a key without any.</summary>
    public static KvMeta None { get; } = new();

    /// <summary>Reads it; null, and what nobody could have written here, is <see cref="None"/>.</summary>
    public static KvMeta Read(ReadOnlyMemory<byte>? stored)
    {
        if (stored is not { } json)
        {
            return None;
        }

        try
        {
            var read = ConsulJson.Parse(json.Span);
            return new KvMeta(read.Unsigned("Flags"), read.Unsigned("LockIndex"), read.Text("Session"), read.Duration("LockDelay") ?? default, read.Text("Behavior") == Consul.Session.Deletes);
        }
        catch (Exception strange) when (strange is FormatException or InvalidOperationException)
        {
            return None;
        }
    }

    /// <summary>Without a session: it has released the key.</summary>
    public KvMeta Released() => new(Flags, LockIndex);

    /// <summary>Writes it.</summary>
    public byte[] ToJson()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteNumber("Flags"u8, Flags);
            json.WriteNumber("LockIndex"u8, LockIndex);
            if (Session.Length > 0)
            {
                json.WriteString("Session"u8, Session);
                json.WriteNumber("LockDelay"u8, LockDelay.Ticks * 100);
                json.WriteString("Behavior"u8, IsDeleted ? Consul.Session.Deletes : Consul.Session.Releases);
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }
}
