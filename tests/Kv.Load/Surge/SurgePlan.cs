namespace Kv.Load.Surge;

/// <summary>The conditions of a surge.</summary>
/// <param name="Lists">Whether the calls are lists of 1,000 keys; otherwise they are puts.</param>
/// <param name="Tries">The attempts of each call, without a pause between them.</param>
/// <param name="Length">The time for which the surge lasts.</param>
/// <param name="Connections">The loud connections to each member.</param>
internal sealed record SurgePlan(bool Lists, int ValueBytes, TimeSpan Deadline, int Tries, TimeSpan Length, int Connections);
