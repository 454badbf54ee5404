using System.Text;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Keys;

namespace Kv.Gateway.Consul;

/// <summary>Writes a key-value entry as Consul's API returns it.</summary>
internal static class KvEntryWriter
{
    /// <summary>Writes an entry. The revision stands in for the indexes of an entry that the request has just written.</summary>
    public static void WriteTo(this ConsulEntry entry, Utf8JsonWriter json, long revision = 0, bool hasValue = true)
    {
        json.WriteStartObject();
        json.WriteNumber("LockIndex"u8, entry.Meta.LockIndex);
        json.WriteString("Key"u8, Encoding.UTF8.GetString(entry.Name));
        json.WriteNumber("Flags"u8, entry.Meta.Flags);
        if (hasValue && entry.Value is { IsEmpty: false } value)
        {
            json.WriteBase64String("Value"u8, value.Span);
        }
        else
        {
            json.WriteNull("Value"u8);
        }

        if (entry.Session.Length > 0)
        {
            json.WriteString("Session"u8, entry.Session);
        }

        json.WriteNumber("CreateIndex"u8, entry.CreateIndex == 0 ? revision : entry.CreateIndex);
        json.WriteNumber("ModifyIndex"u8, entry.ModifyIndex == 0 ? revision : entry.ModifyIndex);
        json.WriteEndObject();
    }
}
