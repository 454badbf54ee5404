using System.Net;
using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Platform;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Measures the figures of this member that the rules judge. It reads counters and a few small files, and not the keys. Thread-safe.</summary>
internal sealed class HealthMeter
{
    private static readonly TimeSpan _linkPeriod = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly SeriesSet _series = new();
    private readonly ProtocolContext _context;
    private readonly LimitMeter _limits;

    public HealthMeter(ProtocolContext context)
    {
        _context = context;
        _limits = new LimitMeter(context, _series);
    }

    /// <summary>Records the figures that are judged over a period. Call it every <see cref="MetricsHistory.Interval"/>.</summary>
    public void Sample()
    {
        lock (_gate)
        {
            _limits.CountFiles();
            _series.Sample(() => MeasureOverTime());
        }
    }

    public HealthFigures Measure()
    {
        HealthFigures health;
        lock (_gate)
        {
            health = MeasureOverTime();
        }

        var node = _context.Node();
        var settings = node.Settings;
        var metrics = _context.Metrics;
        health.Settings.Add(SharedSettings.Of(settings));
        health.ElectionTimeoutMs = settings.ElectionTimeout.TotalMilliseconds;
        health.MemoryLimitAtStart = ControlGroup.LimitAtStart ?? 0;
        health.MemoryLimit = ControlGroup.LimitAtStart is null ? 0 : ControlGroup.ReadLimit() ?? 0;
        health.LostValuesEnd = node.LostValuesEnd;
        health.WriteOverload = FiguresOf(node.Gate.WriteOverload);
        health.ReadOverload = FiguresOf(node.Gate.ReadOverload);
        health.HasBackup = settings.Backup.Directory.Length > 0 || settings.ContinuousBackup.To.Length > 0;
        health.IsBackupOld = metrics.BackupInterval.Value > 0 && metrics.BackupAge.Value > 2 * metrics.BackupInterval.Value;
        health.Certificates.Add(metrics.CertificateEnd.Read().Select(end => CertificateOf(end.Label, end.Value)));
        health.Ports.Add(PortsOf(_context.Options.ClientListeners, _context.Options.ClientTls, isPeer: false));
        health.Ports.Add(PortsOf(_context.Options.ListenPeerUrls, settings.PeerTls, isPeer: true));
        return health;
    }

    private static IEnumerable<PortFigures> PortsOf(IEnumerable<KvUrl> urls, TlsSettings tls, bool isPeer) => urls
        .Where(static url => !url.IsUnix && url.Host != "localhost" && !IPAddress.IsLoopback(url.Address ?? IPAddress.Any))
        .Select(url => new PortFigures { Url = $"{url}", IsPeer = isPeer, HasTls = url.IsTls, NeedsCertificate = tls.IsMutual });

    private OverloadFigures? FiguresOf(OverloadReport? report) => report is null ? null : new OverloadFigures
    {
        LostShare = report.LostShare,
        Shortage = report.Shortage.ToString().ToLowerInvariant(),
        Client = report.Client,
        SecondsAgo = MonotonicTime.Now(_context.Clock).Since(report.At).TotalSeconds,
    };

    private CertificateFigures CertificateOf(string use, double end)
    {
        var tls = use.StartsWith("peer", StringComparison.Ordinal) ? _context.Node().Settings.PeerTls : _context.Options.ClientTls;
        var file = use.Split('-') switch
        {
            [_, "ca"] => tls.TrustedCaFile,
            [_, "client"] => tls.ClientCertFile,
            _ => tls.CertFile,
        };
        var path = file.Length > 0 ? Path.GetFullPath(file) : "";
        return new CertificateFigures { Use = use, File = path, SecondsLeft = end - _context.Clock.GetUtcNow().ToUnixTimeSeconds() };
    }

    private HealthFigures MeasureOverTime()
    {
        var node = _context.Node();

        // The time of a compaction before the start is unknown, so it counts from the start.
        var hasCompacted = _series.IncreaseOf("compacted", node.PublishedState.Current.Kv.CompactRevision, TimeSpan.FromHours(1)) > 0;
        var health = new HealthFigures
        {
            IsCompacted = hasCompacted || node.Settings.AutoCompactionPeriod > TimeSpan.Zero || node.Settings.AutoCompactionRevisions > 0,
            EntriesPerSecond = _series.IncreaseOf("applied", node.Status.AppliedIndex, MetricsHistory.Interval) / MetricsHistory.Interval.TotalSeconds,
        };
        _limits.AddTo(health);
        foreach (var rule in MetricRules.All)
        {
            var all = _context.Metrics.Registry.Find(rule.Metric)?.Read() ?? [];
            var value = all.Where(series => rule.Labels?.Contains(series.Label) != false).Sum(static series => series.Value);
            health.Metrics[rule.Metric] = rule.Minutes == 0 ? value : _series.IncreaseOf(rule.Metric, value, TimeSpan.FromMinutes(rule.Minutes), rule.AtStart);
        }

        foreach (var peer in node.Peers.Members)
        {
            var isLost = node.Peers.ConnectedSince(peer) is null;
            var roundTrip = isLost ? null : node.Peers.RoundTrip(peer);
            health.RoundTripMs[peer.Value] = _series.LowestOf($"round trip {peer}", roundTrip?.TotalMilliseconds ?? 0, _linkPeriod);
            if (_series.LowestOf($"lost {peer}", isLost ? 1 : 0, _linkPeriod) > 0)
            {
                health.LostPeers.Add(peer.Value);
            }
        }

        return health;
    }
}
