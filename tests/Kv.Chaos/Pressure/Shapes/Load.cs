using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>The shared state of all clients in a run.</summary>
/// <param name="Revision">The store's revision before the load.</param>
/// <param name="End">Ends the load.</param>
internal sealed record Load(PressureCluster Cluster, Evidence Evidence, long Revision, CancellationToken End)
{
    public Call NextCall() => new(Evidence.NextNumber(), Revision, Evidence.NextNumber);

    /// <summary>Completes when the load ends.</summary>
    public async Task WaitForEndAsync() => await Task.Delay(Timeout.Infinite, End).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

/// <summary>The inputs from which a shape makes one request.</summary>
/// <param name="Write">The number in its values.</param>
/// <param name="Revision">The store's revision before the load.</param>
/// <param name="NextNumber">Returns a number that is unique in the run.</param>
internal sealed record Call(long Write, long Revision, Func<long> NextNumber)
{
    /// <summary>Returns the inputs of an example.</summary>
    public static Call Sample()
    {
        var number = 0L;
        return new Call(Write: 1, Revision: 1000, () => ++number);
    }
}
