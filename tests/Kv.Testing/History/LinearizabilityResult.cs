namespace Kv.Testing.History;

/// <summary>The checker's verdicts.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum Verdict
{
    /// <summary>There is an order of the operations that explains every answer.</summary>
    Linearizable,

    /// <summary>No order explains every answer.</summary>
    NotLinearizable,

    /// <summary>The search reached its step limit. This counts as a failure.</summary>
    Undecided,
}

/// <summary>The verdict with its evidence: a valid order, or the point at which every order fails.</summary>
/// <param name="Verdict">The result of the search.</param>
/// <param name="Order">
/// The operations that took effect, in an order that explains all answers, or the longest valid prefix if there is no such order. If the history was
/// split by keys, the orders of the parts are concatenated.
/// </param>
/// <param name="Explanation">A readable description of the violation; empty if there is none.</param>
/// <param name="Steps">How many steps of the model the search took.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LinearizabilityResult(Verdict Verdict, IReadOnlyList<Operation> Order, string Explanation, long Steps)
{
    /// <summary>Whether the history was proved linearizable.</summary>
    public bool Ok => Verdict == Verdict.Linearizable;

    /// <inheritdoc/>
    public override string ToString() => Ok ? $"linearizable ({Order.Count} operations, {Steps} steps)" : $"{Verdict} after {Steps} steps: {Explanation}";
}
