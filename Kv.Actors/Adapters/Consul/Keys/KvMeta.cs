using System.Buffers;
using System.Text.Json;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>The flags and the lock metadata of a key. Default values are not stored, so a key that etcdctl wrote is a valid entry.</summary>
/// <remarks><code>
///  {"Flags":7,"LockIndex":2,"Session":"adf4238a-882b-9ddc-4a9d-5b6758e4159e","LockDelay":15000000000,"Behavior":"release"}
/// </code>
/// When the session ends, its id stays here until <see cref="ExpiredLocks"/> releases the lock.
/// </remarks>
/// <param name="Flags">An opaque number that the client stores with the value.</param>
/// <param name="LockIndex">How often the lock was acquired since the key was last set.</param>
/// <param name="Session">The session that acquired the lock and has not released it; empty for none.</param>
/// <param name="LockDelay">How long the lock cannot be acquired after that session ends.</param>
/// <param name="IsDeleted">Whether the key is deleted when that session ends.</param>
internal sealed record KvMeta(ulong Flags = 0, ulong LockIndex = 0, string Session = "", TimeSpan LockDelay = default, bool IsDeleted = false)
{
    /// <summary>The metadata of a key without flags that was never locked.</summary>
    public static KvMeta None { get; } = new();

    /// <summary>Parses the stored form. A missing or malformed value gives <see cref="None"/>.</summary>
    public static KvMeta Read(ReadOnlyMemory<byte>? stored) => stored is { } json && StoredJson.Parse(json.Span, StoredJson.Default.StoredMeta) is { } meta
        ? new KvMeta(meta.Flags, meta.LockIndex, meta.Session ?? "", TimeSpan.FromTicks(meta.LockDelay / 100), meta.Behavior == Keys.Session.Deletes)
        : None;

    /// <summary>Returns the metadata after the lock is released.</summary>
    public KvMeta Released() => new(Flags, LockIndex);

    /// <summary>Returns the stored form.</summary>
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
                json.WriteString("Behavior"u8, IsDeleted ? Keys.Session.Deletes : Keys.Session.Releases);
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }
}
