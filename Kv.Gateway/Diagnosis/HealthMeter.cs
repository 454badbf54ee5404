using System.Net;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Retention;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Platform;
using Kv.Gateway.Protos.Kvactorspb;
using Kv.Gateway.Tls;
using Kv.Persistence.Io;

namespace Kv.Gateway.Diagnosis;

/// <summary>Measures the figures of this member that the rules judge. It does not read the keys. Thread-safe.</summary>
/// <remarks>Whatever needs a disk or the network is a <see cref="BackgroundCheck{T}"/>, so one that hangs leaves the other figures current.</remarks>
internal sealed class HealthMeter
{
    private static readonly TimeSpan _linkPeriod = TimeSpan.FromSeconds(30), _silencePeriod = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private readonly SeriesSet _series = new();
    private readonly ProtocolContext _context;
    private readonly LimitMeter _limits;
    private readonly NetworkChecks _network;
    private readonly BackgroundCheck<List<CertificateState>> _certificates;
    private readonly BackgroundCheck<Dictionary<string, DiskSpace>> _disks;
    private readonly BackgroundCheck<MissingFile?> _missingFile;

    public HealthMeter(ProtocolContext context)
    {
        _context = context;
        _limits = new LimitMeter(context, _series);
        _network = new NetworkChecks(context);
        _certificates = new(() => Task.FromResult(CheckCertificates()), context.Clock);
        _disks = new(() => Task.FromResult(ReadDisks()), context.Clock);
        _missingFile = new(FindMissingFileAsync, context.Clock);
    }

    /// <summary>The free bytes on the data disk; 0 if they are unknown.</summary>
    public long DiskFreeBytes => _disks.Last?.GetValueOrDefault("data").FreeBytes ?? 0;

    /// <summary>Repeats the checks whose results are too old, and waits briefly for them.</summary>
    /// <param name="isUrgent">Whether an operator waits, who may just have changed something.</param>
    public Task CheckAsync(bool isUrgent)
    {
        var maxAge = isUrgent ? TimeSpan.FromMilliseconds(500) : MetricsHistory.Interval * 0.9;
        return Task.WhenAll(
            _disks.RefreshAsync(TimeSpan.Zero), _missingFile.RefreshAsync(maxAge), _certificates.RefreshAsync(maxAge), _network.RefreshAsync(maxAge));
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
        _network.AddTo(health);
        RepeatMeter.AddTo(health, _context);
        foreach (var (subject, overdue) in new[] { (LocalRules.Disks, _disks.Overdue), (LocalRules.Certificates, _certificates.Overdue) })
        {
            if (overdue is { } time)
            {
                health.HangingChecks[subject] = time.TotalSeconds;
            }
        }

        health.Settings.Add(SharedSettings.Of(settings));
        if (_context.Authorizer.Jwt is { } jwt)
        {
            health.Settings["the key of --auth-token"] = jwt.Fingerprint;
        }

        health.ElectionTimeoutMs = settings.ElectionTimeout.TotalMilliseconds;
        health.MemoryLimitAtStart = ControlGroup.LimitAtStart ?? 0;
        health.MemoryLimit = ControlGroup.LimitAtStart is null ? 0 : ControlGroup.ReadLimit() ?? 0;
        health.RejectedClient = _context.ClientTls?.RejectedCertificate ?? "";
        health.MissingFile = _missingFile.Last?.Path ?? "";
        health.IsFileDenied = _missingFile.Last?.IsDenied == true;
        health.LateTickSeconds = node.Status.TickDelays.LateSeconds(MonotonicTime.Now(_context.Clock));
        health.Extensions.Add(node.ExtensionServices.Problems.Select(FiguresOf));
        health.History = HistoryMeter.Measure(_context);
        health.LostValuesEnd = node.LostValuesEnd;
        health.HasDamagedKey = node.HasDamagedKey;
        health.WriteOverload = FiguresOf(node.Gate.WriteOverload);
        health.ReadOverload = FiguresOf(node.Gate.ReadOverload);
        health.HasBackup = settings.Backup.Directory.Length > 0 || settings.ContinuousBackup.To.Length > 0;
        health.IsBackupOld = metrics.BackupInterval.Value > 0 && metrics.BackupAge.Value > 2 * metrics.BackupInterval.Value;
        health.Certificates.Add(_certificates.Last?.Select(FiguresOf) ?? []);
        health.Ports.Add(PortsOf(_context.Options.ClientListeners, _context.Options.ClientTls, isPeer: false));
        health.Ports.Add(PortsOf(_context.Options.ListenPeerUrls, settings.PeerTls, isPeer: true));
        return health;
    }

    private static IEnumerable<PortFigures> PortsOf(IEnumerable<KvUrl> urls, TlsSettings tls, bool isPeer) => urls
        .Where(static url => !url.IsUnix && url.Host != "localhost" && !IPAddress.IsLoopback(url.Address ?? IPAddress.Any))
        .Select(url => new PortFigures { Url = $"{url}", IsPeer = isPeer, HasTls = url.IsTls, NeedsCertificate = tls.IsMutual });

    private static ExtensionFigures FiguresOf(ExtensionProblem problem) => new()
    {
        Name = problem.Name,
        Failures = problem.Failures,
        Error = UrlSecrets.Remove(problem.Error),
        StuckSeconds = problem.StuckFor.TotalSeconds,
    };

    private OverloadFigures? FiguresOf(OverloadReport? report) => report is null ? null : new OverloadFigures
    {
        LostShare = report.LostShare,
        Shortage = report.Shortage.ToString().ToLowerInvariant(),
        Client = report.Client,
        SecondsAgo = MonotonicTime.Now(_context.Clock).Since(report.At).TotalSeconds,
    };

    private Dictionary<string, DiskSpace> ReadDisks() => _context.Metrics.DiskSize.Read().ToDictionary(
        static disk => disk.Label, disk => new DiskSpace((long)disk.Value, (long)_context.Metrics.DiskFree.With(disk.Label).Value));

    /// <summary>A checkpoint or a received snapshot replaces files, so one must be missing twice.</summary>
    private async Task<MissingFile?> FindMissingFileAsync()
    {
        try
        {
            if (_context.Node().FindMissingFile() is not { } path)
            {
                return null;
            }

            await Task.Delay(TimeSpan.FromSeconds(2), _context.Clock).ConfigureAwait(false);
            return _context.Node().FindMissingFile() == path ? new MissingFile(path, IsDenied: false) : null;
        }
        catch (UnauthorizedAccessException)
        {
            return new MissingFile(_context.Node().Settings.DataDir, IsDenied: true);
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            return null;                                       // the member is out of file handles, or is stopping
        }
    }

    private List<CertificateState> CheckCertificates()
    {
        var called = _context.Options.AdvertiseClientUrls.Where(static url => url is { IsTls: true, IsUnix: false, Host: not ("0.0.0.0" or "::") });
        var ofClients = _context.ClientTls?.Certificates.Check("client", called.Where(_network.LeadsHere).Select(static url => url.Host));
        var node = _context.Node();
        var peerUrls = KvUrl.ParseValid(node.PublishedState.Current.Members.Find(node.Status.Self)?.PeerUrls ?? []);
        var servesTls = _context.Options.ListenPeerUrls.Any(static url => url.IsTls);
        var peerHosts = peerUrls.Where(url => servesTls && url is { IsTls: true, IsUnix: false }).Select(static url => url.Host);

        // One working URL is enough for the other members.
        var ofPeers = _network.Network?.Certificates?.Check("peer", peerUrls.Count == 1 ? peerHosts : []);
        return [.. ofClients ?? [], .. ofPeers ?? []];
    }

    private CertificateFigures FiguresOf(CertificateState state)
    {
        var end = CertificateEnds.EndOf(state.FirstToExpire);
        var figures = new CertificateFigures
        {
            Use = state.Use,
            File = state.File.Length > 0 ? Path.GetFullPath(state.File) : "",
            SecondsLeft = end - _context.Clock.GetUtcNow().ToUnixTimeSeconds(),
            LifetimeSeconds = end - CertificateEnds.StartOf(state.FirstToExpire),
            Error = state.Error ?? "",
        };
        if (state.Distrust is { } distrust)
        {
            figures.Distrust = distrust;
        }

        return figures;
    }

    private HealthFigures MeasureOverTime()
    {
        var node = _context.Node();

        // The time of a compaction before the start is unknown, so it counts from the start.
        var hasCompacted = _series.IncreaseOf("compacted", node.PublishedState.Current.Kv.CompactRevision, TimeSpan.FromHours(1)) > 0;
        var retention = node.Settings.Retention;
        var isAuto = retention.KindIn(node.PublishedState.Current) == RetentionKind.Auto;
        var health = new HealthFigures
        {
            IsCompacted = hasCompacted || isAuto || retention.Period > TimeSpan.Zero || retention.Revisions > 0,
            LacksLeader = _series.LowestOf("no leader", node.Status.Raft.HasLeader ? 0 : 1, MetricsHistory.Interval) > 0,
            Pauses = (int)_series.IncreaseOf("pauses", node.Status.TickDelays.Pauses, _silencePeriod),
            EntriesPerSecond = _series.IncreaseOf("applied", node.Status.AppliedIndex, MetricsHistory.Interval) / MetricsHistory.Interval.TotalSeconds,
        };
        _limits.AddTo(health, _disks.Last ?? []);
        foreach (var rule in MetricRules.All)
        {
            var all = _context.Metrics.Registry.Find(rule.Metric)?.Read() ?? [];
            var value = all.Where(series => rule.Labels?.Contains(series.Label) != false).Sum(static series => series.Value);
            health.Metrics[rule.Metric] = rule.Minutes == 0 ? value : _series.IncreaseOf(rule.Metric, value, TimeSpan.FromMinutes(rule.Minutes), rule.AtStart);
        }

        foreach (var peer in node.Peers.Members)
        {
            health.Silences[peer.Value] = (int)_series.IncreaseOf($"silences {peer}", node.Peers.SilencesOf(peer), _silencePeriod);
            health.Disconnects[peer.Value] = (int)_series.IncreaseOf($"disconnects {peer}", node.Peers.DisconnectsOf(peer), _silencePeriod);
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

    private sealed record MissingFile(string Path, bool IsDenied);
}
