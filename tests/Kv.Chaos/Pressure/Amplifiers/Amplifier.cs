namespace Kv.Chaos.Pressure.Amplifiers;

/// <summary>Creates large or many records, and then repeats a small request that touches them. It finds the largest size that a member accepts.</summary>
internal abstract class Amplifier(string description)
{
    /// <summary>The longest time of the small requests.</summary>
    protected static readonly TimeSpan Time = TimeSpan.FromSeconds(15);

    public static Amplifier Draw(Random random) => random.Next(10) switch
    {
        < 6 => TreeAmplifier.Draw(random),
        < 9 => AuthAmplifier.Draw(random),
        _ => KeptValueAmplifier.Draw(random),
    };

    /// <summary>Sends the requests to one member.</summary>
    /// <param name="enoughBytes">The requests may end once they have touched records of this size.</param>
    /// <returns>A summary.</returns>
    public abstract Task<string> RunAsync(PressureCluster cluster, PressureMember member, long enoughBytes, CancellationToken exit);

    /// <summary>Lets the harness use the store again, after the members have restarted with the records.</summary>
    public virtual Task ReleaseAsync(PressureCluster cluster, CancellationToken exit) => Task.CompletedTask;

    public override string ToString() => $"amplifier: {description}";

    /// <summary>Raises a size by a quarter at a time, and returns the last one that was accepted.</summary>
    protected static async Task<int> FindLargestAsync(Func<int, Task<bool>> isAccepted)
    {
        var largest = 1;
        while (largest + 1 + (largest / 4) is var next && await isAccepted(next))
        {
            largest = next;
        }

        return largest;
    }
}
