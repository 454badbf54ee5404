using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>Writes every change under <c>config/</c> to <c>audit/REVISION/KIND/KEY</c>. After a gap it records a reset and the current keys.</summary>
/// <remarks>A consumer needs no <see cref="RunsOnLeaderAttribute"/>. With it, the writes are not forwarded from another member.</remarks>
[RunsOnLeader]
public sealed class AuditTrail : ReceiveActor
{
    /// <summary>A copy of the largest value would not fit into a request.</summary>
    private const int MaxValueBytes = 1000;

    /// <summary>Continues at the stored position.</summary>
    public AuditTrail(KvContext kv) => kv.Consume("audit", KeyRange.Prefix("config/"), Record, new KvConsumerOptions { ListAfterGap = true });

    private static void Record(KvConsumerChange change, KvConsumerContext context) =>
        context.Put($"audit/{change.Revision:D19}/{change.Kind}/{change.Key}", change.Value.Memory[..Math.Min(change.Value.Length, MaxValueBytes)]);
}
