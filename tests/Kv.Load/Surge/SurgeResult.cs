using System.Globalization;

namespace Kv.Load.Surge;

/// <summary>One row of the table. Rates are calls per second.</summary>
/// <param name="Factor">The offered load as a multiple of the capacity.</param>
/// <param name="Answered">The answers within the deadline during the surge.</param>
/// <param name="LeastAnswered">The same in the worst five seconds.</param>
/// <param name="RecoverySeconds">From the end of the surge to the last failed call; null if calls still failed when the run ended.</param>
internal sealed record SurgeResult(
    string Server, double Capacity, double Factor, double Answered, double LeastAnswered, int? RecoverySeconds, QuietClient Quiet, long NewTerms)
{
    public const string Head = """
        | Server | Capacity | Offered | Answered | Worst 5 s | Normal after | Quiet client: p99 | Failed | Lease | Elections |
        |---|---|---|---|---|---|---|---|---|---|
        """;

    /// <inheritdoc/>
    public override string ToString()
    {
        var recovery = RecoverySeconds is { } seconds ? $"{seconds} s" : "never";
        var lease = Quiet.HasLostLease ? "lost" : "kept";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"| {Server} | {Capacity:N0}/s | {Factor}× | {Answered / Capacity:P0} | {LeastAnswered / Capacity:P0} | {recovery} "
                + $"| {Quiet.P99Ms:N0} ms | {Quiet.Failures} | {lease} | {NewTerms} |");
    }
}
