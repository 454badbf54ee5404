using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Http;
using Kv.Gateway.Logging;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Samples this member, checks the cluster at the same interval, and serves <c>kvactors status</c>.</summary>
internal sealed class DiagnosisProtocol : IProtocol
{
    private static readonly TimeSpan _firstSample = TimeSpan.FromSeconds(1), _reportsCacheTime = TimeSpan.FromSeconds(1);

    private readonly ProtocolContext _context;
    private readonly MetricsHistory _history;
    private readonly HealthMeter _health;
    private readonly FindingPublisher _publisher;
    private readonly CachedResult<MemberReport[]> _recentReports;
    private ITimer? _timer;
    private Task? _checking;
    private volatile bool _isDisposed;

    public DiagnosisProtocol(ProtocolContext context, EtcdProtocol etcd)
    {
        _context = context;
        _history = new MetricsHistory(context, path => etcd.Calls.Find(path)?.Calls ?? 0);
        _health = new HealthMeter(context);
        _publisher = new FindingPublisher(context.Metrics, context.Log, context.Clock);
        Reports = new MemberReports(context, new OwnReport(context, _history, _health, etcd.Watches));
        Cluster = new ClusterDiagnosis(context);
        _recentReports = new CachedResult<MemberReport[]>(() => Reports.AskAsync(new MemberFiguresRequest()), _reportsCacheTime, context.Clock);
    }

    public MemberReports Reports { get; }

    public ClusterDiagnosis Cluster { get; }

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes => [CommandHttp.Route(StatusWire.Path, new StatusEndpoint(_context, Reports, Cluster).AnswerAsync)];

    /// <summary>Returns the health of all members. They are asked at most once a second.</summary>
    public async Task<MemberHealth[]> CheckMembersAsync() => Cluster.HealthOf(await _recentReports.GetAsync().ConfigureAwait(false));

    /// <inheritdoc/>
    public void OnNodeStarted()
    {
        Reports.Serve();
        _timer ??= _context.Clock.CreateTimer(_ => Tick(), null, _firstSample, MetricsHistory.Interval);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        return _timer?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private void Tick()
    {
        _history.Take();
        lock (_publisher)                                      // late ticks can overlap
        {
            _checking = _checking switch
            {
                null => Task.CompletedTask,                    // the members are still connecting
                { IsCompleted: true } => Task.Run(CheckAsync),
                _ => _checking,
            };
        }
    }

    private async Task CheckAsync()
    {
        try
        {
            await _health.CheckAsync(isUrgent: false).ConfigureAwait(false);
            _health.Sample();
            var reports = await Reports.AskAsync(new MemberFiguresRequest()).ConfigureAwait(false);
            if (!_isDisposed)
            {
                _publisher.Publish(FindingRules.Find(Cluster.FactsOf(reports)));
            }
        }
        catch (Exception failure)                              // catch all: the checks only read, and a lack of files must not end them
        {
            _context.Log.DiagnosisFailed(failure);
        }
    }
}
