using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Gateway.Protos.Kvactorspb;
using Kv.Gateway.Services;

namespace Kv.Gateway.Diagnosis;

/// <summary>Makes this member's report. Thread-safe.</summary>
/// <param name="watches">Null when the web UI is off.</param>
internal sealed class OwnReport(ProtocolContext context, MetricsHistory history, HealthMeter health, OpenWatches? watches)
{
    /// <summary>Maximum number of clients, and of watchers, in a report.</summary>
    private const int MaxEntries = 20;

    private readonly long _started = context.Clock.GetTimestamp();
    private CachedResult<MemberFigures>? _measured;

    public async Task<MemberFigures> MakeAsync(MemberFiguresRequest request)
    {
        if (request.Authors)
        {
            return new MemberFigures { Authors = context.Authors is { } authors ? MetricsMessages.Of(authors.Find(request.Revisions)) : null };
        }

        await health.CheckAsync(request.ChecksNow).ConfigureAwait(false);

        // The caller may be an actor, which must not wait for the measurement.
        _measured ??= new CachedResult<MemberFigures>(() => Task.FromResult(Measure()), TimeSpan.Zero, context.Clock);
        var figures = new MemberFigures(await _measured.GetAsync().ConfigureAwait(false))
        {
            Hour = request.Hour ? history.Copy() : null,
            Usage = request.Usage ? await UsageAsync().ConfigureAwait(false) : null,
        };
        if (request.Bundle)
        {
            figures.Bundle = await Task.Run(() => MemberBundle.Pack(context)).ConfigureAwait(false);
        }

        figures.ClockMs = context.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        return figures;
    }

    private MemberFigures Measure()
    {
        var (node, insight) = (context.Node(), context.Insight);
        var stats = node.PublishedState.Current.Kv.Stats;
        var figures = new MemberFigures
        {
            Version = HelpFormatter.OwnVersion,
            CommitIndex = node.Status.CommitIndex,
            AppliedIndex = node.Status.AppliedIndex,
            Term = node.Status.Raft.Term,
            DataAgeSeconds = node.DataAge?.TotalSeconds ?? double.PositiveInfinity,
            StalledMs = node.DiskWait.TotalMilliseconds,
            DbBytes = stats.SizeBytes,
            DbBytesInUse = stats.SizeInUseBytes,
            ResidentBytes = Environment.WorkingSet,
            UptimeMs = (long)context.Clock.GetElapsedTime(_started).TotalMilliseconds,
            Backup = insight.Backup is { } backup ? MetricsMessages.Of(backup) : null,
            ContinuousBackup = insight.ContinuousBackup is { } continuous ? MetricsMessages.Of(continuous) : null,
            Akka = insight.FindAkkaCluster() is { } akka ? MetricsMessages.Of(akka) : null,
            Health = health.Measure(),
        };
        figures.Health.SyncMedianMs = history.SyncMedianMs ?? 0;
        var now = MonotonicTime.Now(context.Clock);
        foreach (var member in node.Peers.Members)
        {
            if (node.Peers.LastMinute(member, now) is { } answers)
            {
                figures.Answers.Add(
                    new AnswerFigures { Member = member.Value, LongestMs = answers.Longest.TotalMilliseconds, LateSeconds = answers.LateSeconds });
            }
        }

        figures.IgnoresReplicaFlag = node.Settings.IsReplica && !node.Status.Raft.IsReplica;
        if (node.Status.Raft.IsReplica)
        {
            figures.ReplicaLagSeconds = node.Replica.LagSeconds;
        }

        if (history.SyncP99Ms is { } sync)
        {
            figures.SyncP99Ms = sync;
        }

        if (health.DiskFreeBytes is > 0 and var free)
        {
            figures.DiskFreeBytes = free;
        }

        return figures;
    }

    private async Task<UsageFigures?> UsageAsync()
    {
        if (context.Samples is not { } samples || watches is null)
        {
            return null;
        }

        var usage = new UsageFigures();
        usage.Clients.AddRange(samples.Clients(MaxEntries).Select(MetricsMessages.Of));
        usage.Methods.AddRange(samples.Methods().Select(MetricsMessages.Of));
        usage.Watchers.AddRange((await watches.SlowestAsync(MaxEntries, context.Clock).ConfigureAwait(false)).Select(MetricsMessages.Of));
        return usage;
    }
}
