using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's endpoints for keys. They read this member's local state, with the user's permissions.</summary>
internal sealed class KeyEndpoints(UiSetup setup, MemberReports reports)
{
    /// <summary>Maximum bytes of a value in one response.</summary>
    private const int MaxValueBytes = 4 << 20;

    /// <summary>Maximum bytes of each value in a history response, and of all its values together.</summary>
    private const int MaxOldValueBytes = 64 << 10, MaxHistoryBytes = 2 << 20;

    /// <summary>Lists one folder.</summary>
    public async Task TreeAsync(HttpContext http)
    {
        var query = new UiQuery(http.Request.Query);
        var (prefix, after, limit) = (query.Bytes("prefix") ?? [], query.Bytes("after"), (int)query.Number("limit", 200, 1, 1000));
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        var keys = user.Keys();
        var entries = FolderListing.Enumerate(keys, user.Access, prefix, after).Take(limit + 1).ToList();
        var next = entries.Count > limit ? entries[limit - 1].Name : null;
        await UiResponse.WriteAsync(http, json =>
        {
            json.WriteNumber("revision", keys.CurrentRevision);
            json.WriteStartArray("items");
            foreach (var entry in entries.Take(limit))
            {
                json.WriteStartObject();
                json.WriteBase64String("key", entry.Name);
                json.WriteBoolean("isKey", entry.Key is not null);
                json.WriteBoolean("isFolder", entry.Keys > 0);
                json.WriteNumber("keys", entry.Keys);
                json.WriteNumber("size", (long?)entry.Key?.ValueLength);
                json.WriteNumber("version", entry.Key?.Version);
                json.WriteNumber("modRevision", entry.Key?.ModRevision);
                json.WriteString("lease", entry.Key is { Lease.IsNone: false } leased ? leased.Lease.ToString() : null);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteNullableBytes("next", next);
        }).ConfigureAwait(false);
    }

    /// <summary>Serves one key, at the current or an earlier revision.</summary>
    public async Task KeyAsync(HttpContext http)
    {
        var query = new UiQuery(http.Request.Query);
        var (key, revision) = (query.RequiredBytes("key"), query.Number("revision", 0, 0, long.MaxValue));
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        Require(user, key);
        var found = user.Keys().Range(new RangeQuery(KeyRange.One(key)) { Revision = revision }).OrRefuse().Kvs;
        if (found.IsEmpty)
        {
            throw new RpcException(new Status(StatusCode.NotFound, revision == 0 ? "there is no such key" : $"there was no such key at revision {revision}"));
        }

        var version = found[0];
        var lease = version.Lease.IsNone ? default((long?, long?)?) : await LeaseTimes.AskAsync(setup, version.Lease).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json =>
        {
            json.WriteBase64String("key", key);
            WriteValue(json, version, MaxValueBytes);
            json.WriteNumber("createRevision", version.CreateRevision);
            json.WriteNumber("modRevision", version.ModRevision);
            json.WriteNumber("version", version.Version);
            json.WriteNumber("modifiedAt", setup.Insight.Times.TimeOf(version.ModRevision));
            if (lease is var (ttl, remaining))
            {
                json.WriteStartObject("lease");
                json.WriteString("id", version.Lease.ToString());
                json.WriteNumber("ttl", ttl);
                json.WriteNumber("remaining", remaining);
                json.WriteEndObject();
            }
            else
            {
                json.WriteNull("lease");
            }
        }).ConfigureAwait(false);
    }

    /// <summary>Serves the versions of a key that have not been compacted.</summary>
    public async Task HistoryAsync(HttpContext http)
    {
        var query = new UiQuery(http.Request.Query);
        var (key, before, limit) =
            (query.RequiredBytes("key"), query.Number("before", long.MaxValue, 1, long.MaxValue), (int)query.Number("limit", 50, 1, 1000));
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        Require(user, key);
        var (keys, times) = (user.Keys(), setup.Insight.Times);
        var (versions, bytes) = (new List<KeyVersion>(), 0L);
        long? next = null;
        foreach (var version in keys.Versions(key, before))
        {
            if (versions.Count == limit || bytes > MaxHistoryBytes)
            {
                next = versions[^1].ModRevision;
                break;
            }

            versions.Add(version);
            bytes += Math.Min(version.ValueLength, MaxOldValueBytes);
        }

        var authors = await AuthorReport.FindAsync(reports, versions.Select(static version => version.ModRevision)).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json =>
        {
            authors.WriteSources(json);
            json.WriteNumber("compactRevision", keys.CompactRevision);
            json.WriteBoolean("complete", keys.CompactRevision <= 1);          // a compaction leaves no trace of the versions it removes
            json.WriteStartArray("versions");
            foreach (var version in versions)
            {
                json.WriteStartObject();
                json.WriteNumber("revision", version.ModRevision);
                json.WriteNumber("at", times.TimeOf(version.ModRevision));
                json.WriteBoolean("deleted", version.IsTombstone);
                authors.WriteAuthor(json, version.ModRevision, user);
                WriteValue(json, version, MaxOldValueBytes);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteNumber("next", next);
        }).ConfigureAwait(false);
    }

    /// <summary>Finds the newest revision at a time.</summary>
    public async Task RevisionAsync(HttpContext http)
    {
        var at = new UiQuery(http.Request.Query).Number("at", -1, 0, long.MaxValue);
        await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        if (at < 0)
        {
            throw UiQuery.Invalid("at", "is missing");
        }

        var note = setup.Insight.Times.At(at)
            ?? throw new RpcException(new Status(StatusCode.NotFound, "this member has no record of the revision at that time"));
        await UiResponse.WriteAsync(http, json =>
        {
            json.WriteNumber("revision", note.Revision);
            json.WriteNumber("at", note.At);
        }).ConfigureAwait(false);
    }

    private static void Require(UiUser user, byte[] key)
    {
        if (!user.Access.CanRead(key))
        {
            throw UiResponse.Exception(KvError.PermissionDenied);
        }
    }

    /// <summary>Writes a value's size, its bytes up to a limit, and whether it was truncated.</summary>
    private static void WriteValue(Utf8JsonWriter json, KeyVersion version, int most)
    {
        json.WriteNumber("size", version.ValueLength);
        json.WriteBase64String("value", version.ReadValue().Span[..Math.Min(version.ValueLength, most)]);
        json.WriteBoolean("cut", version.ValueLength > most);
    }
}
