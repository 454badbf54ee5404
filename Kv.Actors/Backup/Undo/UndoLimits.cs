using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;
using static System.FormattableString;

namespace Kv.Actors.Undo;

/// <summary>The limits that the writes of an undo must fit into. It tells the operator which are short, by how much, and what helps.</summary>
/// <param name="Memory">The limit at which the alarm for memory is raised.</param>
/// <param name="QuotaBytes">This member's quota; 0 or less is none.</param>
internal sealed record UndoLimits(KeyMemoryLimit Memory, long QuotaBytes, long EventQuotaBytes)
{
    /// <summary>An advised quota leaves this part more, for the writes until and after the undo.</summary>
    private const int SparePart = 8;

    private const string Restart = "Restart the members one at a time with";

    /// <summary>Whether the reader may know a tenant's name.</summary>
    public Func<Tenant, bool> MayName { get; init; } = static _ => false;

    /// <summary>Checks the transactions of an undo against a state. It enumerates them once, and again if they do not fit.</summary>
    /// <param name="to">The revision to return to. The history before it is not needed.</param>
    public UndoFit Check(StoreRoot root, IEnumerable<IReadOnlyList<UndoStep>> batches, long to)
    {
        var forecast = Forecast(root, batches, compactedTo: 0);
        var shortages = Shortages(forecast).ToList();
        if (shortages.Count > 0 && to > root.Kv.FinishedCompactRevision && !Shortages(Forecast(root, batches, to)).Any())
        {
            shortages.Add(to > root.Kv.CompactRevision
                ? Invariant($"Instead, root can remove the older history, which makes enough room: \"etcdctl compact --physical {to}\".")
                : "Instead, you can wait for the running compaction, which makes enough room.");
        }

        List<string> reasons = forecast.HasPuts ? [.. Alarms(root), .. shortages] : [];
        return reasons.Count > 0
            ? new UndoFit($"The undo does not fit. {string.Join(' ', reasons)}", Warnings: [])
            : new UndoFit(Shortage: null, [.. SmallMembers(root, forecast)]);
    }

    private static IEnumerable<string> Alarms(StoreRoot root) =>
        from alarm in root.Alarms.Of(AlarmType.Nospace)
        where alarm.MemberID != AlarmSet.MemoryId.Value
        select $"Member {root.Members.Label(new NodeId(alarm.MemberID))} has raised the NOSPACE alarm: "
            + "raise its --quota-backend-bytes if that is reached, and run \"etcdctl alarm disarm\".";

    private static long WithSpare(long bytes) => bytes + (bytes / SparePart);

    private static string MoreMemory(long keyBytes) =>
        Invariant($"{Restart} a memory limit of at least {MemoryBudget.MebibytesForKeys(keyBytes)} MiB, ")
        + Invariant($"and with kv.store.key-memory-bytes = {keyBytes} if that is not auto.");

    /// <summary>A member outside the majority does not stop writes, but stops itself when the keys outgrow it.</summary>
    private IEnumerable<string> SmallMembers(StoreRoot root, UndoForecast forecast) =>
        from member in root.Members.All
        where forecast.HasPuts && member.KeyMemoryBytes > 0 && member.KeyMemoryBytes < Memory.Bytes && member.KeyMemoryBytes < Memory.UsedBy(forecast.Stats)
        select $"The keys will exceed the memory limit of member {member.Label}, so it may stop. The others continue.";

    private UndoForecast Forecast(StoreRoot root, IEnumerable<IReadOnlyList<UndoStep>> batches, long compactedTo)
    {
        var forecast = new UndoForecast(root, Memory, compactedTo);
        foreach (var batch in batches)
        {
            forecast.Add(batch);
        }

        return forecast;
    }

    private string LabelOf(Tenant tenant) => MayName(tenant) ? $"tenant {tenant.Name}" : "another tenant";

    private IEnumerable<string> Shortages(UndoForecast forecast)
    {
        var owner = Memory.Owner is null ? "" : $", the limit of member {Memory.Owner.Label}, which the majority needs";
        var memory = Invariant($"the memory of keys ({Memory.Bytes} bytes{owner})");
        if (forecast.MissingMemoryBytes > 0)
        {
            yield return Invariant($"It lacks {forecast.MissingMemoryBytes} bytes in {memory}. {MoreMemory(forecast.AmpleMemoryBytes)}");
        }
        else if (forecast.Tenants.MaxBy(static tenant => tenant.MissingShareBytes) is { MissingShareBytes: > 0 } tenant)
        {
            yield return Invariant($"It lacks {tenant.MissingShareBytes} bytes in the share of {LabelOf(tenant.Tenant)} in {memory}. ")
                + MoreMemory(forecast.AmpleMemoryBytes);
        }

        if (QuotaBytes > 0 && forecast.QuotaBytes > QuotaBytes)
        {
            yield return Invariant($"It lacks {forecast.QuotaBytes - QuotaBytes} bytes in the store's quota ({QuotaBytes} bytes). ")
                + Invariant($"{Restart} --quota-backend-bytes={WithSpare(forecast.QuotaBytes)}.");
        }

        if (forecast.EventQuotaBytes > EventQuotaBytes)
        {
            yield return Invariant($"It lacks {forecast.EventQuotaBytes - EventQuotaBytes} bytes in the quota of persisted events ({EventQuotaBytes} bytes). ")
                + Invariant($"{Restart} kv.events.quota-bytes = {WithSpare(forecast.EventQuotaBytes)}.");
        }

        foreach (var full in forecast.Tenants.Where(static one => one.Tenant.QuotaBytes > 0 && one.QuotaBytes > one.Tenant.QuotaBytes))
        {
            var (name, quota) = (MayName(full.Tenant) ? full.Tenant.Name : "NAME", full.Tenant.QuotaBytes);
            yield return Invariant($"It lacks {full.QuotaBytes - quota} bytes in the quota of {LabelOf(full.Tenant)} ({quota} bytes). ")
                + Invariant($"Root can raise it with \"kvactors tenant set {name} --quota {WithSpare(full.QuotaBytes)}\".");
        }
    }
}
