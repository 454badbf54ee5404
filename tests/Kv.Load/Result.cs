namespace Kv.Load;

/// <summary>The measurements of one run of a workload against one server. A figure that does not apply to the workload is NaN.</summary>
/// <param name="OpsPerSecond">Operations or events per second.</param>
/// <param name="P50">Microseconds.</param>
/// <param name="P99">Microseconds.</param>
/// <param name="CpuMicroseconds">The server's user and system time per operation, from the kernel's accounting.</param>
/// <param name="BytesPerOp">Bytes per operation that the whole machine wrote to the server's data disk.</param>
internal sealed record Result(double OpsPerSecond, double P50, double P99, double CpuMicroseconds, double BytesPerOp)
{
    /// <summary>Number of operations, if a meter counted them.</summary>
    public long Operations { get; init; }

    /// <summary>Additional figures of the workload. Every run has the same names in the same order.</summary>
    public IReadOnlyList<Figure> Figures { get; init; } = [];

    /// <inheritdoc/>
    public override string ToString() =>
        FormattableString.Invariant($"{OpsPerSecond:0} ops/s, p50 {P50:0} µs, p99 {P99:0} µs, {CpuMicroseconds:0.0} µs CPU/op, {BytesPerOp:0} disk bytes/op")
        + string.Concat(Figures.Select(static figure => $", {figure}"));
}

/// <summary>A named figure besides the usual ones.</summary>
/// <param name="Name">The name, with the unit.</param>
/// <param name="Value">NaN if it could not be measured.</param>
/// <param name="AtLeast">The measurement was cut off: the true value is higher.</param>
internal readonly record struct Figure(string Name, double Value, bool AtLeast = false)
{
    /// <inheritdoc/>
    public override string ToString() => FormattableString.Invariant($"{Name} {(AtLeast ? "≥ " : "")}{Value:0.00}");
}
