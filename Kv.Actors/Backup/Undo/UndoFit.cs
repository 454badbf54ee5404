namespace Kv.Actors.Undo;

/// <summary>Whether an undo fits into the <see cref="UndoLimits"/>.</summary>
/// <param name="Shortage">The limits that are short, and the remedies; null if it fits.</param>
/// <param name="Warnings">The consequences of an undo that fits.</param>
internal sealed record UndoFit(string? Shortage, IReadOnlyList<string> Warnings);
