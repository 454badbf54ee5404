using Kv.Testing.History;

namespace Kv.Simulation.Checkers;

/// <summary>The loss of the log's end by a majority of voters, after which the cluster continued.</summary>
/// <param name="At">When a leader without the lost entries was elected.</param>
/// <param name="Kept">A revision that certainly survived.</param>
/// <param name="Lost">A revision that is certainly lost, as are all later revisions.</param>
internal sealed record LostEnd(Moment At, long Kept, long Lost);

/// <summary>Computes the history that clients may still rely on after a majority of voters lost the log's end: one that a single store can explain.</summary>
internal static class SurvivingHistory
{
    /// <summary>Removes the lost operations.</summary>
    /// <param name="operations">All that clients did.</param>
    /// <param name="losses">The losses in order. Without any, the history is unchanged.</param>
    /// <param name="isLeftBehind">Whether a connection leads to a member that still has lost entries, so that its reports of its own state are invalid.</param>
    public static IReadOnlyList<Operation> Of(IReadOnlyList<Operation> operations, IReadOnlyList<LostEnd> losses, Func<string, bool> isLeftBehind) =>
        losses.Count == 0
            ? operations
            : [.. operations.Where(operation => !isLeftBehind(operation.Connection) || operation.Request.MayWrite)
                .Select(operation => losses.Aggregate((Operation?)operation, After)).OfType<Operation>()];

    private static Operation? After(Operation? operation, LostEnd loss)
    {
        if (operation is not { Fate: Fate.Answered, Answer: { } answer } || operation.Call.Order > loss.At.Order)
        {
            return operation;
        }

        if (answer.Revision > 0 && answer.Revision <= loss.Kept)
        {
            return operation;
        }

        if (!operation.Request.MayWrite || (answer.Revision >= loss.Lost && operation.Return.Order < loss.At.Order))
        {
            return null;
        }

        return operation with { Fate = Fate.Unknown, Answer = null, Return = Moment.Never, Note = "perhaps lost by a majority" };
    }
}
