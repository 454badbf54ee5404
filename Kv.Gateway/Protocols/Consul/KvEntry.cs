using System.Text;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Gateway.Consul;

/// <summary>A key as Consul's API shows it.</summary>
/// <param name="Name">The key.</param>
/// <param name="Stored">Its value in the store; null if <paramref name="Fresh"/> replaces it.</param>
/// <param name="Fresh">The value that is being written.</param>
/// <param name="Meta">Flags and lock index.</param>
/// <param name="Session">The session that holds it; empty for none.</param>
/// <param name="CreateIndex">Revision of its creation; 0 for the change that is being made.</param>
/// <param name="ModifyIndex">Revision of its last change; 0 likewise.</param>
internal sealed record KvEntry(byte[] Name, KeyVersion? Stored, ReadOnlyMemory<byte> Fresh, KvMeta Meta, string Session, long CreateIndex, long ModifyIndex)
{
    /// <summary>The value; may be read from disk.</summary>
    public ReadOnlyMemory<byte> Value => Stored?.ReadValue() ?? Fresh;

    /// <summary>Finds a key.</summary>
    public static KvEntry? Find(MvccRoot kv, ReadOnlySpan<byte> name) =>
        kv.Get(ConsulKeys.In(ConsulKeys.Kv, name)) is { } value ? Of(kv, value, kv.Get(ConsulKeys.In(ConsulKeys.Meta, name))) : null;

    /// <summary>Lists the keys that begin with a text, in order.</summary>
    public static List<KvEntry> List(MvccRoot kv, ReadOnlySpan<byte> prefix)
    {
        var values = Range(kv, ConsulKeys.In(ConsulKeys.Kv, prefix));
        var metas = Range(kv, ConsulKeys.In(ConsulKeys.Meta, prefix));
        var (list, next) = (new List<KvEntry>(values.Length), 0);
        foreach (var value in values)
        {
            var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
            var order = -1;
            while (next < metas.Length && (order = ConsulKeys.NameIn(ConsulKeys.Meta, metas[next].Key).SequenceCompareTo(name)) < 0)
            {
                next++;
            }

            list.Add(Of(kv, value, next < metas.Length && order == 0 ? metas[next] : null));
        }

        return list;
    }

    /// <summary>Puts a key together. What is older than its creation belongs to an earlier key of that name, which was deleted through another API.</summary>
    public static KvEntry Of(MvccRoot kv, KeyVersion value, KeyVersion? stored)
    {
        var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
        var meta = stored?.ModRevision >= value.CreateRevision ? KvMeta.Read(stored.ReadValue()) : KvMeta.None;
        var isHeld = meta.Session.Length > 0 && kv.Get(ConsulKeys.In(ConsulKeys.Lock, name))?.ModRevision >= value.CreateRevision;
        return new KvEntry(name.ToArray(), value, default, meta, isHeld ? meta.Session : "", value.CreateRevision, value.ModRevision);
    }

    /// <summary>Writes the key.</summary>
    /// <param name="json">The answer.</param>
    /// <param name="revision">Revision of the change that was made.</param>
    /// <param name="hasValue">Whether the value is in it.</param>
    public void WriteTo(Utf8JsonWriter json, long revision = 0, bool hasValue = true)
    {
        json.WriteStartObject();
        json.WriteNumber("LockIndex"u8, Meta.LockIndex);
        json.WriteString("Key"u8, Encoding.UTF8.GetString(Name));
        json.WriteNumber("Flags"u8, Meta.Flags);
        if (hasValue && Value is { IsEmpty: false } value)
        {
            json.WriteBase64String("Value"u8, value.Span);
        }
        else
        {
            json.WriteNull("Value"u8);
        }

        if (Session.Length > 0)
        {
            json.WriteString("Session"u8, Session);
        }

        json.WriteNumber("CreateIndex"u8, CreateIndex == 0 ? revision : CreateIndex);
        json.WriteNumber("ModifyIndex"u8, ModifyIndex == 0 ? revision : ModifyIndex);
        json.WriteEndObject();
    }

    /// <summary>Whether a value is that of the key, without reading one of another length.</summary>
    public bool HasValue(ReadOnlySpan<byte> value) => (Stored?.ValueLength ?? Fresh.Length) == value.Length && Value.Span.SequenceEqual(value);

    private static KeyVersion[] Range(MvccRoot kv, byte[] prefix) => kv.Range(new RangeQuery(KeyRange.Prefix(prefix))).Value!.Kvs.ToArray();
}
