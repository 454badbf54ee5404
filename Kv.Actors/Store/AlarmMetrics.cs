using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Replication;

/// <summary>The alarms as gauges: 1 for an active alarm, 0 once it is cleared.</summary>
internal sealed class AlarmMetrics(NodeMetrics metrics)
{
    private AlarmSet _shown = AlarmSet.Empty;

    /// <summary>Updates the gauges; one comparison when nothing has changed.</summary>
    public void Show(AlarmSet alarms)
    {
        if (ReferenceEquals(alarms, _shown))
        {
            return;
        }

        foreach (var cleared in _shown.All.Where(alarm => !alarms.Contains(new NodeId(alarm.MemberID), alarm.Alarm)))
        {
            GaugeOf(cleared).Set(0);
        }

        foreach (var raised in alarms.All)
        {
            GaugeOf(raised).Set(1);
        }

        _shown = alarms;
    }

    private Gauge GaugeOf(AlarmMember alarm) =>
        metrics.Alarms.With(new NodeId(alarm.MemberID).ToString(), alarm.Alarm == AlarmType.Corrupt ? "CORRUPT" : "NOSPACE");
}
