using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>A period of overload, as clients have seen it.</summary>
/// <param name="LostShare">The part of the waiting requests that were refused, or not answered in time.</param>
/// <param name="Client">The client with the most waiting requests; empty if none had to wait.</param>
/// <param name="At">The time of the last measurement.</param>
internal sealed record OverloadReport(double LostShare, Shortage Shortage, string Client, MonotonicTime At);
