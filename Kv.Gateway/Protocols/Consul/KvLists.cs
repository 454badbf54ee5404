using System.Text;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Builds the responses to <c>/v1/kv</c> that list a prefix. They refer to the store's keys, and read values while they are sent.</summary>
internal static class KvLists
{
    /// <summary>The JSON of an entry without its key and value.</summary>
    private const int EntryJsonBytes = 100;

    /// <summary>The memory of a reference to a name.</summary>
    private const int NameBytes = 16;

    public static ConsulAnswer Entries(StoreView state, byte[] prefix)
    {
        var entries = new List<StoredEntry>((int)ConsulEntry.CountReadable(state, prefix));
        entries.AddRange(ConsulEntry.ListReadable(state, prefix));
        var bytes = entries.Sum(static entry => EntryJsonBytes + entry.Value.Key.Length + (entry.Value.ValueLength * 4L / 3));
        return entries.Count == 0 ? ConsulAnswer.NotFound : ConsulAnswer.List(json => Write(json, entries), bytes);
    }

    public static ConsulAnswer Names(StoreView state, byte[] prefix, byte[] separator)
    {
        var names = FindNames(state, prefix, separator);
        var bytes = names.Sum(static name => name.Length + 3L);                    // with quotes and a comma
        return names.Count == 0 && prefix.Length > 0 ? ConsulAnswer.NotFound : ConsulAnswer.List(json => Write(json, names), bytes);
    }

    private static List<ReadOnlyMemory<byte>> FindNames(StoreView state, byte[] prefix, byte[] separator)
    {
        var names = new List<ReadOnlyMemory<byte>>(separator.Length == 0 ? (int)ConsulEntry.CountReadable(state, prefix) : 0);
        ReadOnlySpan<byte> folder = default;
        var readable = state.Access.ReadableIn(KeyRange.Prefix(ConsulKeys.In(ConsulKeys.Kv, prefix)));
        foreach (var value in readable.SelectMany(range => state.Kv.LiveAt(range, state.Kv.CurrentRevision)))
        {
            var name = ConsulKeys.NameIn(ConsulKeys.Kv, value.Key);
            if (!folder.IsEmpty && name.StartsWith(folder))
            {
                continue;
            }

            var end = separator.Length == 0 ? -1 : name[prefix.Length..].IndexOf(separator);
            var length = end < 0 ? name.Length : prefix.Length + end + separator.Length;
            folder = end < 0 ? default : name[..length];
            names.Add(value.Key.AsMemory(value.Key.Length - name.Length, length));
        }

        return names;
    }

    private static IEnumerable<long> Write(Utf8JsonWriter json, List<StoredEntry> entries)
    {
        json.WriteStartArray();
        foreach (var entry in entries)
        {
            entry.Read().WriteTo(json);
            yield return (long)entries.Capacity * StoredEntry.Bytes;
        }

        json.WriteEndArray();
    }

    private static IEnumerable<long> Write(Utf8JsonWriter json, List<ReadOnlyMemory<byte>> names)
    {
        json.WriteStartArray();
        foreach (var name in names)
        {
            json.WriteStringValue(Encoding.UTF8.GetString(name.Span));
            yield return (long)names.Capacity * NameBytes;
        }

        json.WriteEndArray();
    }
}
