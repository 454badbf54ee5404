using System.Text.Json;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's endpoints for leases and locks. They read this member's local state, with the user's permissions.</summary>
/// <remarks><code>
///  listed                    if the user may
///  a lease                   read one of its keys, or see its Consul session; the other keys are neither listed nor counted
///  a session's locked key    read that key, but not the key under consul/lock/ that is attached to the lease
///  a lease without keys      read all keys
///  a lock or an election     read its whole queue, as a contender must
///  a Consul lock             read the locked key
/// </code></remarks>
internal sealed class LeaseEndpoints(UiSetup setup, MemberReports reports, UiScans scans)
{
    private const int MaxListedKeys = 5, MaxValueBytes = 100;

    /// <summary>Values above this size are not read, because that may access the disk.</summary>
    private const int MaxReadValueBytes = 4096;

    private readonly SharedIndex<LeaseIndex> _index = new(setup, root => LeaseIndex.Of(root, setup.Inventory, setup.Tree));

    /// <summary>Frees the index if it is no longer used.</summary>
    public void DropIfIdle() => _index.DropIfIdle();

    public async Task LeasesAsync(HttpContext http)
    {
        var query = ListQuery.Read(new UiQuery(http.Request.Query));
        var view = (await UiUser.FindAsync(http, setup).ConfigureAwait(false)).View();
        var index = await _index.GetAsync().ConfigureAwait(false);
        var page = await scans.RunAsync(
            isTimeUp => query.Select(index.Leases, lease => IsMatch(view, query, lease), lease => RowOf(view, query, lease), isTimeUp),
            http).ConfigureAwait(false);
        var remaining = await RemainingAsync(page.Rows.Select(static row => row.Lease.Id)).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => page.WriteTo(json, row =>
        {
            json.WriteString("id", row.Lease.Id.ToString());
            json.WriteNumber("ttl", row.Lease.TtlSeconds);
            json.WriteNumber("remaining", remaining[row.Lease.Id]);
            json.WriteNumber("keyCount", row.KeyCount);
            json.WriteObjects("keys", row.Keys, key => json.WriteKey(key));
            WriteSession(json, row.Session is null ? null : row.Lease.SessionId, row.Session);
        })).ConfigureAwait(false);
    }

    /// <summary>Lists locks and elections.</summary>
    public async Task LocksAsync(HttpContext http)
    {
        var query = ListQuery.Read(new UiQuery(http.Request.Query));
        var user = await UiUser.FindAsync(http, setup).ConfigureAwait(false);
        var view = user.View();
        var index = await _index.GetAsync().ConfigureAwait(false);
        var page = await scans.RunAsync(
            isTimeUp => query.Select(index.Locks, name => query.Matches(name.Name) && IsVisible(view, name), name => RowOf(view, name), isTimeUp),
            http).ConfigureAwait(false);
        var asked = AuthorReport.FindAsync(reports, page.Rows.SelectMany(static row => row.First).Select(static entry => entry.Revision));
        var remaining = await RemainingAsync(page.Rows.SelectMany(static row => row.First.Take(1)).Select(static entry => entry.Lease)).ConfigureAwait(false);
        var authors = await asked.ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json => page.WriteTo(json, row =>
        {
            json.WriteKey(row.Lock.Name);
            json.WriteString("kind", row.Lock.Kind switch { LockKind.Etcd => "etcd", LockKind.ReadWrite => "read-write", _ => "consul" });
            json.WriteNumber("holders", row.Holders);
            json.WriteNumber("length", row.Length);
            json.WriteObjects("queue", row.First, entry =>
            {
                json.WriteKey(entry.Key);
                json.WriteBoolean("holds", entry.Holds);
                json.WriteBoolean("stray", entry.IsStray);
                json.WriteNullableBytes("value", entry.Value);
                json.WriteString("lease", entry.Lease.IsNone ? null : entry.Lease.ToString());
                json.WriteNumber("ttl", view.Root.LeaseKeys.TryGet(entry.Lease, out var ttl) ? ttl : (long?)null);
                json.WriteNumber("remaining", remaining.GetValueOrDefault(entry.Lease));
                json.WriteNumber("since", setup.Insight.Times.TimeOf(entry.Revision));
                authors.WriteAuthor(json, entry.Revision, user);
                WriteSession(json, entry.SessionId, entry.Session);
            });
        })).ConfigureAwait(false);
    }

    private bool IsMatch(StoreView view, ListQuery query, LeaseEntry lease)
    {
        var isNamed = query.Text is null || query.MatchesText(lease.Id.ToString());
        return (isNamed && view.Access.CanRead(KeyRange.All.Key, KeyRange.All.End))
            || lease.Keys.Any(key => view.Access.CanRead(key) && (isNamed || query.Matches(key)))
            || (FindSession(view, lease.SessionId) is { } session
                && (isNamed || query.MatchesText(lease.SessionId) || query.MatchesText(session.Name) || query.MatchesText(session.Node)
                    || ReadableKeys(view, lease, session).Any(key => query.Matches(key))));
    }

    /// <summary>Lists the keys that match the search first.</summary>
    private LeaseRow RowOf(StoreView view, ListQuery query, LeaseEntry lease)
    {
        var session = FindSession(view, lease.SessionId);
        var readable = ReadableKeys(view, lease, session);
        var listed = readable.Where(key => query.Matches(key)).Concat(readable.Where(key => !query.Matches(key))).Take(MaxListedKeys);
        return new LeaseRow(lease, [.. listed], view.Access.IsUnlimited ? lease.Keys.Count : readable.Count(), session);
    }

    /// <summary>Enumerates the keys of a lease that the user may read. The key that a visible session has locked stands in for a hidden lock key.</summary>
    private IEnumerable<byte[]> ReadableKeys(StoreView view, LeaseEntry lease, SessionInfo? session)
    {
        foreach (var key in lease.Keys)
        {
            if (view.Access.CanRead(key))
            {
                yield return key;
            }
            else if (session is not null && setup.Inventory.LockNameIn(key) is { } name && setup.Inventory.FindLock(view, name) is { } held
                && held.SessionId == session.Id)
            {
                yield return held.Value.Key;
            }
        }
    }

    /// <summary>Whether the user may see a lock, and it still exists: the index may be older than the state.</summary>
    private bool IsVisible(StoreView view, LockName name)
    {
        if (name.Kind == LockKind.Session)
        {
            return setup.Inventory.FindLock(view, name.Name) is not null;
        }

        var ranges = LockQueue.RangesOf(name);
        return ranges.All(range => view.Access.CanRead(range.Key, range.End)) && ranges.Any(range => view.Kv.Count(range) > 0);
    }

    private LockRow RowOf(StoreView view, LockName name)
    {
        if (name.Kind != LockKind.Session)
        {
            var queue = LockQueue.Read(view.Kv, name);
            return new LockRow(name, queue.Holders, queue.Length, [.. queue.First.Select(static queued =>
                new LockEntry(queued.Key.Key, queued.Holds, queued.Key.Lease, queued.Key.CreateRevision, ValueOf(queued.Key), IsStray: !queued.IsContender))]);
        }

        var held = setup.Inventory.FindLock(view, name.Name)!;
        var session = FindSession(view, held.SessionId);
        var holder = new LockEntry(
            held.Value.Key, Holds: true, session?.Lease ?? LeaseId.None, held.Revision, ValueOf(held.Value), IsStray: false, held.SessionId, session);
        return new LockRow(name, 1, 1, [holder]);
    }

    /// <summary>Returns the start of a value, such as the name of an election's leader; null if it is large.</summary>
    private static byte[]? ValueOf(KeyVersion key) =>
        key.ValueLength > MaxReadValueBytes ? null : key.ReadValue().Span[..Math.Min(key.ValueLength, MaxValueBytes)].ToArray();

    private SessionInfo? FindSession(StoreView view, string? id) => id is null ? null : setup.Inventory.FindSession(view, id);

    private static void WriteSession(Utf8JsonWriter json, string? id, SessionInfo? session)
    {
        if (id is null)
        {
            json.WriteNull("session");
            return;
        }

        json.WriteStartObject("session");
        json.WriteText("id", id);
        json.WriteText("name", session?.Name);
        json.WriteText("node", session?.Node);
        json.WriteText("ttl", session?.Ttl);
        json.WriteEndObject();
    }

    private async Task<Dictionary<LeaseId, long?>> RemainingAsync(IEnumerable<LeaseId> leases)
    {
        var times = await Task.WhenAll(leases.Where(static lease => !lease.IsNone).Distinct().Select(async lease =>
            KeyValuePair.Create(lease, (await LeaseTimes.AskAsync(setup, lease).ConfigureAwait(false)).Remaining))).ConfigureAwait(false);
        return new Dictionary<LeaseId, long?>(times);
    }

    private sealed record LeaseRow(LeaseEntry Lease, IReadOnlyList<byte[]> Keys, int KeyCount, SessionInfo? Session);

    private sealed record LockRow(LockName Lock, int Holders, long Length, IReadOnlyList<LockEntry> First);

    /// <summary>A holder or a waiter. <c>Revision</c> is that at which it entered the queue.</summary>
    private sealed record LockEntry(
        byte[] Key, bool Holds, LeaseId Lease, long Revision, byte[]? Value, bool IsStray, string? SessionId = null, SessionInfo? Session = null);
}
