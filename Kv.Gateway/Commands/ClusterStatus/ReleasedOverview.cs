using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Http;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>Makes a report from the web UI's overview, for a member of release 0.3.0 or older. The overview needs no login.</summary>
internal static partial class ReleasedOverview
{
    public const string Path = "/ui/api/overview";

    public static void Prepare(HttpRequestMessage request)
    {
        request.Method = HttpMethod.Get;
        request.Content = null;
        request.Headers.Add(BrowserHeaders.WebUi, "1");
    }

    /// <exception cref="JsonException">The line is no overview.</exception>
    public static StatusReport Read(string line)
    {
        var overview = JsonSerializer.Deserialize(line, Wire.Default.Overview) ?? throw new JsonException("the overview is null");
        var members = overview.Members.Select(member => FactsOf(member, overview)).OrderBy(static member => member.Name, StringComparer.Ordinal);
        var alarms = overview.Alarms.Select(static alarm =>
            new AlarmMember { MemberID = IdOf(alarm.Member).Value, Alarm = alarm.Name == "NOSPACE" ? AlarmType.Nospace : AlarmType.Corrupt });
        var facts = new ClusterFacts([.. members], overview.Revision) { Alarms = [.. alarms] };
        return StatusReport.Of(overview.Cluster, IdOf(overview.ServedBy), facts, FindingRules.Find(facts), isComplete: true);
    }

    public static NodeId IdOf(string text) =>
        ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id) ? new NodeId(id) : throw new JsonException("an id is invalid");

    private static MemberFacts FactsOf(OverviewMember member, Overview overview)
    {
        var largestLag = overview.Members.Max(static one => one.Lag ?? 0);
        var figures = member.Version is null ? null : new MemberFigures
        {
            Version = member.Version,
            CommitIndex = largestLag,
            AppliedIndex = largestLag - (member.Lag ?? 0),
            StalledMs = member.StalledMs ?? 0,
            DiskFreeBytes = member.DiskFreeBytes ?? long.MaxValue,
            ResidentBytes = member.ResidentBytes ?? 0,
            UptimeMs = overview.Now - (member.StartedAt ?? overview.Now),
        };
        if (member.SyncP99Ms is { } sync)
        {
            figures?.SyncP99Ms = sync;
        }

        var name = member.Name.Length > 0 ? member.Name : member.Id;
        var facts = new MemberFacts(IdOf(member.Id), name, member.State, figures) { IsLearner = member.State == "learner" };
        if (member.Id == overview.ServedBy && overview.Quota.Bytes is > 0 and var quota)
        {
            facts.Fallback.Limits.Add(new LimitFigures { Name = LimitKind.Quota.Name, Used = overview.Quota.Used, Size = quota });
        }

        return facts;
    }

    private sealed record Overview(
        long Now, string Cluster, string ServedBy, long Revision, OverviewMember[] Members, OverviewAlarm[] Alarms, OverviewQuota Quota);

    private sealed record OverviewMember(
        string Id, string Name, string State, string? Version, ulong? Lag, double? SyncP99Ms, double? StalledMs,
        long? DiskFreeBytes, long? ResidentBytes, long? StartedAt);

    private sealed record OverviewQuota(long? Bytes, long Used);

    private sealed record OverviewAlarm(string Member, string Name);

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Overview))]
    private sealed partial class Wire : JsonSerializerContext;
}
