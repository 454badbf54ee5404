using Kv.Actors.Metrics;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Diagnosis;

/// <summary>Shows the findings in a metric and in the log. Not thread-safe.</summary>
internal sealed class FindingPublisher(NodeMetrics metrics, ILogger log, TimeProvider clock)
{
    /// <summary>A finding is logged once it has lasted this long, so that a rolling restart causes no warning.</summary>
    private static readonly TimeSpan _delay = TimeSpan.FromMinutes(1);

    private Dictionary<(string, string, string), Known> _known = [];

    public void Publish(IReadOnlyList<Finding> findings)
    {
        var ended = _known;
        _known = [];
        foreach (var finding in findings)
        {
            var known = ended.Remove(finding.Key, out var before) ? before : new Known(clock.GetTimestamp(), Logged: null);
            if (clock.GetElapsedTime(known.Since) >= _delay && (known.Logged is null || known.Logged.Severity < finding.Severity))
            {
                log.Found(finding);
                known = known with { Logged = finding };
            }

            _known[finding.Key] = known;
            metrics.Findings.With(finding.Id, finding.Key.Member, finding.Key.Tenant).Set((int)finding.Severity);
        }

        metrics.Findings.RemoveWhere(labels => !_known.ContainsKey((labels[0], labels[1], labels[2])));
        foreach (var finding in ended.Values.Select(static known => known.Logged).OfType<Finding>())
        {
            log.FindingEnded(finding);
        }
    }

    private sealed record Known(long Since, Finding? Logged);
}
