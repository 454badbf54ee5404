namespace Kv.Actors.Extensions;

/// <summary>An extension that keeps failing or is stuck, for the member's report.</summary>
/// <param name="Failures">Its failures in a row; 0 unless it keeps failing.</param>
/// <param name="Error">The message of the last one, or the place at which a consumer is stuck.</param>
/// <param name="StuckFor">Zero unless it is stuck.</param>
internal sealed record ExtensionProblem(string Name, int Failures, string Error, TimeSpan StuckFor);
