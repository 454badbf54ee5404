using Kv.Load.Servers;

namespace Kv.Load.Capacity;

/// <summary>Measures the chosen rows in one memory size, and prints each when it is done. A server that is left out is null.</summary>
/// <param name="stopAtRatio">Ends our loads at this multiple of etcd's result; null raises them to their end.</param>
internal sealed class CapacityComparison(ServerKind? ours, ServerKind? etcd, IReadOnlyList<string> names, double? stopAtRatio) : IDisposable
{
    private readonly ServerSecurity _tls = new(SecurityKinds.Tls);

    /// <summary>Returns whether all checks have passed.</summary>
    public async Task<bool> RunAsync(CapacityPlan plan)
    {
        List<string> faults = [];
        var rows = CapacityRow.All.Where(row => names.Contains(row.Name)).ToArray();
        if (rows.Length > 0)
        {
            Console.WriteLine($"\n{CapacityTable.Header(plan.Mebibytes)}");
        }

        foreach (var row in rows)
        {
            var baseline = etcd is null ? null : await SearchAsync(row, etcd with { Arguments = row.EtcdFlags }, plan, baseline: null);
            var measured = ours is null ? null : await SearchAsync(row, ours, plan, baseline);
            Console.WriteLine(CapacityTable.Line(row.Title, measured, baseline));
            faults.AddRange((baseline?.Faults ?? []).Select(fault => $"{row.Name} on etcd: {fault}"));
            faults.AddRange((measured?.Faults ?? []).Select(fault => $"{row.Name}: {fault}"));
        }

        if (ours is not null && names.Contains(AllTogether.Name))
        {
            var together = await AllTogether.RunAsync(ours with { Security = _tls }, plan);
            faults.AddRange(together.Select(static fault => $"{AllTogether.Name}: {fault}"));
        }

        if (faults.Count > 0)
        {
            Console.WriteLine($"\n**Failed checks:**\n\n- {string.Join("\n- ", faults.Distinct())}");
        }
        else if (ours is not null)
        {
            Console.WriteLine("\nAfter each load, KvActors answered, and restarted with its data in the same limit.");
        }

        return faults.Count == 0;
    }

    public void Dispose() => _tls.Dispose();

    private Task<Reached> SearchAsync(CapacityRow row, ServerKind kind, CapacityPlan plan, Reached? baseline)
    {
        var ceiling = row.Ceiling(plan.Mebibytes);
        if (baseline?.Amount * stopAtRatio is { } enough && enough > 0 && enough < ceiling.Amount)
        {
            ceiling = ((int)Math.Ceiling(enough), Ending.ByLoadProgram("`--stop-at-ratio`"));
        }

        return new RowSearch(row, row.IsConnections ? kind with { Security = _tls } : kind, plan, ceiling).RunAsync();
    }
}
