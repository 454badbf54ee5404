using System.Buffers;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Ui;

/// <summary>The web UI's endpoints for the cluster and its members.</summary>
internal sealed class ClusterEndpoints
{
    /// <summary>Time for which the other members' reports are cached for all users.</summary>
    private static readonly TimeSpan _cacheTime = TimeSpan.FromSeconds(1);

    /// <summary>Cache time of the last hour's metrics, which change every ten seconds.</summary>
    private static readonly TimeSpan _hourCacheTime = TimeSpan.FromSeconds(5);

    private readonly UiSetup _setup;
    private readonly CachedResult<MemberReport[]> _members, _usage;
    private readonly CachedResult<ArrayBufferWriter<byte>> _hour;
    private readonly PrefixUsage _prefixes;

    /// <summary>Sets up the caches; nothing is fetched until the first request.</summary>
    public ClusterEndpoints(UiSetup setup, MemberReports reports)
    {
        (_setup, _prefixes) = (setup, new PrefixUsage(setup));
        (_members, _usage) = (Cached(new MemberFiguresRequest()), Cached(new MemberFiguresRequest { Usage = true }));
        _hour = new CachedResult<ArrayBufferWriter<byte>>(
            async () => Hour(await reports.AskAsync(new MemberFiguresRequest { Hour = true }).ConfigureAwait(false)), _hourCacheTime, setup.Clock);

        CachedResult<MemberReport[]> Cached(MemberFiguresRequest request) => new(() => reports.AskAsync(request), _cacheTime, setup.Clock);
    }

    /// <summary>Serves each member's metrics of the last hour.</summary>
    public async Task FiguresAsync(HttpContext http)
    {
        await UiUser.FindAsync(http, _setup, needsUser: false).ConfigureAwait(false);
        await UiResponse.SendAsync(http, await _hour.GetAsync().ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>Serves the top sources of load. Administrators only, because the response names keys and clients.</summary>
    public async Task UsageAsync(HttpContext http)
    {
        var user = await UiUser.FindAsync(http, _setup).ConfigureAwait(false);
        if (!user.IsAdmin)
        {
            throw UiResponse.Exception(KvError.PermissionDenied);
        }

        var (members, prefixes) = (_usage.GetAsync(), _prefixes.FindAsync());
        await Task.WhenAll(members, prefixes).ConfigureAwait(false);
        var found = await prefixes.ConfigureAwait(false);
        var known = (await members.ConfigureAwait(false)).Where(static member => member.Figures?.Usage is not null)
            .Select(static member => (member.Member.Id, member.Figures!.Usage)).ToList();
        await UiResponse.WriteAsync(http, json => UsageJson.Write(json, found, known)).ConfigureAwait(false);
    }

    /// <summary>Serves the state of the cluster and of each member. Like <c>/metrics</c>, it needs no login, but then shows only their health.</summary>
    public async Task OverviewAsync(HttpContext http)
    {
        var user = await UiUser.FindAsync(http, _setup, needsUser: false).ConfigureAwait(false);
        var members = await _members.GetAsync().ConfigureAwait(false);
        var node = _setup.Node();
        var facts = _setup.Diagnosis.FactsOf(members);
        var findings = await _setup.Diagnosis.FindAsync(facts, user.Name, user.IsAdmin).ConfigureAwait(false);
        await UiResponse.WriteAsync(http, json =>
        {
            Write(json, node, user, members, facts, _setup.Clock.GetUtcNow());
            json.WritePropertyName("findings");
            JsonSerializer.Serialize(json, findings, StatusWire.Default.IReadOnlyListFinding);
            json.WriteBoolean("nodeTree", !user.IsAnonymous && _setup.Tree.Exists(user.Root));
            json.WriteBoolean("tenants", TenantReports.VisibleTo(user.Root, user.Name ?? "").Count > 0);
        }).ConfigureAwait(false);
    }

    private ArrayBufferWriter<byte> Hour(MemberReport[] members) => UiResponse.Document(json =>
    {
        json.WriteNumber("everyMs", (long)MetricsHistory.Interval.TotalMilliseconds);
        json.WriteNumber("from", (_setup.Clock.GetUtcNow() - (MetricsHistory.Samples * MetricsHistory.Interval)).ToUnixTimeMilliseconds());
        json.WriteStartArray("members");
        foreach (var (member, figures) in members)
        {
            json.WriteStartObject();
            json.WriteString("id", member.Id.ToString());
            Write(json, "writes", figures?.Hour?.Writes.Select(static value => (double)value));
            Write(json, "reads", figures?.Hour?.Reads.Select(static value => (double)value));
            Write(json, "syncP99Ms", figures?.Hour?.SyncP99Ms.Select(static value => (double)value));
            Write(json, "dbBytes", figures?.Hour?.DbBytes);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    });

    private static void Write(Utf8JsonWriter json, KvNode node, UiUser user, MemberReport[] members, ClusterFacts facts, DateTimeOffset now)
    {
        var (root, raft) = (user.Root, node.Status.Raft);
        json.WriteNumber("now", now.ToUnixTimeMilliseconds());
        json.WriteString("servedBy", node.Status.Self.ToString());
        json.WriteString("cluster", node.Status.Cluster.ToString());
        json.WriteString("version", KvNode.ServerVersion);
        json.WriteString("kvactors", HelpFormatter.OwnVersion);
        json.WriteString("leader", raft.HasLeader ? new NodeId(raft.Leader).ToString() : null);
        json.WriteNumber("term", raft.Term);
        json.WriteNumber("revision", root.Kv.CurrentRevision);
        json.WriteNumber("compactRevision", root.Kv.CompactRevision);
        json.WriteStartObject("user");
        json.WriteBoolean("on", root.Auth.IsEnabled);
        json.WriteString("name", user.Name);
        json.WriteBoolean("isRoot", user.IsAdmin);
        json.WriteEndObject();
        json.WriteBoolean("write", node.Settings.UiWrites);
        json.WriteStartArray("members");
        foreach (var member in members)
        {
            Write(json, user, member.Member, facts, now);
        }

        json.WriteEndArray();
        json.WriteStartArray("alarms");
        foreach (var alarm in root.Alarms.All)
        {
            Write(json, alarm, AlarmRules.Explain(facts, alarm));
        }

        json.WriteEndArray();
        json.WriteStartObject("quota");
        json.WriteNumber("bytes", node.Settings.QuotaBytes is > 0 and < long.MaxValue and var quota ? quota : (long?)null);
        json.WriteNumber("used", root.Kv.Stats.SizeBytesWithoutEvents);
        json.WriteEndObject();
        if (!user.IsAnonymous)
        {
            BackupOverview.WriteScheduled(json, members, user.IsAdmin);
            BackupOverview.WriteContinuous(json, members, user.IsAdmin);
            WriteAkka(json, members);
        }
    }

    private static void WriteAkka(Utf8JsonWriter json, MemberReport[] members)
    {
        var known = members.Where(static member => member.Figures?.Akka is not null).Select(static member => member.Figures!.Akka).ToList();
        if (known.Count == 0)
        {
            json.WriteNull("akka");
            return;
        }

        json.WriteStartObject("akka");
        json.WriteStartArray("nodes");
        foreach (var node in known.MaxBy(static one => one.Nodes.Count)!.Nodes)
        {
            json.WriteStartObject();
            json.WriteString("address", node.Address);
            json.WriteString("state", node.State);
            json.WriteStrings("roles", node.Roles);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("singletons");
        foreach (var (name, node) in known.SelectMany(static one => one.Singletons.Select(name => (name, one.Address))))
        {
            json.WriteStartObject();
            json.WriteString("name", name);
            json.WriteString("node", node);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("shards");
        foreach (var (shards, node) in known.SelectMany(static one => one.Shards.Select(shards => (shards, one.Address))))
        {
            json.WriteStartObject();
            json.WriteString("type", shards.Type);
            json.WriteString("node", node);
            json.WriteNumber("shards", shards.Shards);
            json.WriteNumber("entities", shards.Entities);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Writes a series; null where a number is not known.</summary>
    private static void Write(Utf8JsonWriter json, string name, IEnumerable<double>? series)
    {
        json.WriteStartArray(name);
        foreach (var value in series ?? Enumerable.Repeat(double.NaN, MetricsHistory.Samples))
        {
            if (double.IsFinite(value))
            {
                json.WriteNumberValue(Math.Round(value, 2));
            }
            else
            {
                json.WriteNullValue();
            }
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, UiUser user, ClusterMember member, ClusterFacts cluster, DateTimeOffset now)
    {
        var facts = cluster.Find(member.Id.Value)!;
        var figures = facts.Figures;
        var answers = cluster.AnswersOf(facts);
        json.WriteStartObject();
        json.WriteString("id", member.Id.ToString());
        json.WriteString("name", member.Name);
        json.WriteStrings("clientUrls", user.IsAnonymous ? [] : member.ClientUrls);
        json.WriteStrings("peerUrls", user.IsAnonymous ? [] : member.PeerUrls);
        json.WriteString("state", facts.State);
        json.WriteString("version", figures?.Version);
        json.WriteNumber("lag", cluster.LagOf(facts));
        json.WriteBoolean("replica", facts.IsReplica);
        json.WriteNumber("lagMs", facts.LagSeconds * 1000);
        json.WriteNumber("roundTripMs", answers?.LongestMs);
        json.WriteNumber("lateSeconds", answers?.LateSeconds);
        json.WriteNumber("syncP99Ms", figures is { HasSyncP99Ms: true } ? figures.SyncP99Ms : (double?)null);
        json.WriteNumber("diskFreeBytes", figures is { HasDiskFreeBytes: true } ? figures.DiskFreeBytes : (long?)null);
        json.WriteNumber("stalledMs", figures?.StalledMs);
        json.WriteNumber("dbBytes", figures?.DbBytes);
        json.WriteNumber("dbBytesInUse", figures?.DbBytesInUse);
        json.WriteNumber("residentBytes", figures?.ResidentBytes);
        json.WriteNumber("startedAt", now.ToUnixTimeMilliseconds() - figures?.UptimeMs);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, AlarmMember alarm, Finding finding)
    {
        json.WriteStartObject();
        json.WriteString("member", new NodeId(alarm.MemberID).ToString());
        json.WriteString("name", alarm.Alarm == AlarmType.Nospace ? "NOSPACE" : "CORRUPT");
        json.WriteString("advice", $"{finding.Summary} {finding.Advice}");
        json.WriteString("command", finding.Command);
        json.WriteEndObject();
    }
}
