namespace Kv.Load.Capacity;

/// <summary>The conditions that all rows of one table share.</summary>
/// <param name="RowTime">The time after which a row starts no further step.</param>
/// <param name="Interrupted">Ends the run before its next step.</param>
internal sealed record CapacityPlan(int Mebibytes, string DataRoot, TimeSpan RowTime, CancellationToken Interrupted)
{
    /// <summary>Returns the ending of a row that has run for too long, or else null.</summary>
    public Ending? EndingAfter(TimeSpan elapsed)
    {
        Interrupted.ThrowIfCancellationRequested();
        return elapsed > RowTime ? Ending.ByLoadProgram("`--row-seconds`") : null;
    }
}
