using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>Writes every change under <c>config/</c> to <c>audit/REVISION</c>, with the previous value.</summary>
/// <remarks>
/// The trail's last key is its position, and a new leader resumes from there. A leader that has not seen the last keys yet would write them again, which the
/// condition prevents.
/// </remarks>
[RunsOnLeader]
public sealed class AuditTrail : ReceiveActor
{
    private static readonly KeyRange _trail = KeyRange.Prefix("audit/");

    /// <summary>Resumes at the end of the trail.</summary>
    public AuditTrail(KvContext kv)
    {
        ReceiveAsync<KvChanges>(changes =>
            WriteAsync(changes.Revision, string.Join('\n', changes.Items.Select(static change => $"{change} (was {change.Previous?.Value})"))));
        ReceiveAsync<KvCompacted>(gap => WriteAsync(gap.State.Revision, $"changes from {gap.From} on were compacted before they could be written down"));
        kv.Subscribe(Self, KeyRange.Prefix("config/"), from: kv.State.Last(_trail) is { } last ? RevisionOf(last) + 1 : 1);

        Task WriteAsync(long revision, string text)
        {
            var key = $"audit/{revision:D19}";
            return kv.CommitAsync(new KvTxn().IfMissing(key).Put(key, text));
        }
    }

    private static long RevisionOf(KvEntry entry) => long.Parse(entry.Key.ToString()["audit/".Length..], System.Globalization.CultureInfo.InvariantCulture);
}
