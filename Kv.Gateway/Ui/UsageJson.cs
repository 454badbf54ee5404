using System.Text.Json;
using Kv.Actors.Model;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Ui;

/// <summary>Writes the top sources of load, merged from all members' reports.</summary>
internal static class UsageJson
{
    /// <summary>Maximum entries in each list.</summary>
    private const int MaxEntries = 20;

    public static void Write(Utf8JsonWriter json, IReadOnlyList<PrefixLoad> prefixes, IReadOnlyList<(NodeId Member, UsageFigures Usage)> members)
    {
        WriteList(json, "prefixes", prefixes, static (json, prefix) =>
        {
            json.WriteBase64String("prefix", prefix.Prefix);
            json.WriteNumber("keys", prefix.Keys);
            json.WriteNumber("bytes", prefix.Bytes);
            json.WriteNumber("writesPerMinute", prefix.WritesPerMinute);
        });
        WriteList(json, "clients", All(members, static usage => usage.Clients).OrderByDescending(static one => one.Item.Calls), static (json, one) =>
        {
            json.WriteString("client", one.Item.Client);
            json.WriteString("member", one.Member.ToString());
            json.WriteString("user", one.Item.User.Length > 0 ? one.Item.User : null);
            json.WriteString("agent", one.Item.Agent.Length > 0 ? one.Item.Agent : null);
            json.WriteNumber("connections", one.Item.Connections);
            json.WriteNumber("callsPerMinute", (double?)one.Item.Calls);
            json.WriteNumber("writesPerMinute", (double?)one.Item.Writes);
            json.WriteNumber("readsPerMinute", (double?)one.Item.Reads);
        });
        WriteList(
            json, "methods",
            All(members, static usage => usage.Methods).GroupBy(static one => one.Item.Path)
                .OrderByDescending(static method => method.Sum(static one => one.Item.Calls)), static (json, method) =>
            {
                json.WriteString("method", NameOf(method.Key));
                json.WriteNumber("callsPerMinute", (double?)method.Sum(static one => one.Item.Calls));
                json.WriteNumber("p99Ms", CallSamples.Quantile(Add(method.Select(static one => one.Item.Times)), 0.99));
            });
        WriteList(
            json, "watchers", All(members, static usage => usage.Watchers).OrderByDescending(static one => one.Item.BehindRevisions), static (json, one) =>
            {
                json.WriteString("client", one.Item.Client);
                json.WriteString("member", one.Member.ToString());
                json.WriteBase64String("prefix", PrefixOf(one.Item));
                json.WriteNumber("behindRevisions", one.Item.BehindRevisions);
                json.WriteNumber("queuedBytes", one.Item.QueuedBytes);
            });
    }

    /// <summary>Returns a method's name without its package: <c>KV.Put</c>.</summary>
    internal static string NameOf(string path) => path[(path.LastIndexOf('.') + 1)..].Replace('/', '.');

    /// <summary>Returns the prefix that a watcher watches. For a range that is not a prefix, returns the common prefix of its bounds.</summary>
    private static ReadOnlySpan<byte> PrefixOf(WatcherFigures watcher)
    {
        var key = watcher.Key.Span;
        var end = watcher.RangeEnd.Span;
        return end.IsEmpty || KeyRange.Prefix(key.ToArray()).End.AsSpan().SequenceEqual(end) ? key
            : end is [0] ? [] : key[..key.CommonPrefixLength(end)];
    }

    private static IEnumerable<(NodeId Member, T Item)> All<T>(
        IReadOnlyList<(NodeId Member, UsageFigures Usage)> members, Func<UsageFigures, IEnumerable<T>> list) =>
        members.SelectMany(member => list(member.Usage).Select(item => (member.Member, item)));

    private static double[] Add(IEnumerable<IReadOnlyList<double>> times)
    {
        var all = times.ToList();
        return [.. Enumerable.Range(0, all.Max(static one => one.Count)).Select(i => all.Sum(one => i < one.Count ? one[i] : 0))];
    }

    private static void WriteList<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> write)
    {
        json.WriteStartArray(name);
        foreach (var item in items.Take(MaxEntries))
        {
            json.WriteStartObject();
            write(json, item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
