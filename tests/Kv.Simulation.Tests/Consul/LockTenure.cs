namespace Kv.Simulation.Consul;

/// <summary>The period in which one client may assume that it holds a lock.</summary>
/// <param name="Session">The session, which acquires the lock only once.</param>
/// <param name="From">The time at which the client learned that it had acquired the lock.</param>
/// <param name="Until">The time at which it began to release the lock, or else the earliest time at which its session could expire.</param>
/// <param name="LockDelay">The time after <paramref name="Until"/> in which the lock must stay free; zero after an explicit release.</param>
internal sealed record LockTenure(string Session, TimeSpan From, TimeSpan Until, TimeSpan LockDelay)
{
    /// <summary>Checks mutual exclusion and lock-delays in the history of one lock.</summary>
    /// <exception cref="ViolationException">A tenure began too early.</exception>
    public static void CheckExclusive(IEnumerable<LockTenure> tenures)
    {
        var ordered = tenures.Where(static tenure => tenure.From < tenure.Until).OrderBy(static tenure => tenure.From).ToList();
        foreach (var (earlier, later) in ordered.Zip(ordered.Skip(1)))
        {
            if (later.From < earlier.Until + earlier.LockDelay)
            {
                throw new ViolationException($"{(later.From < earlier.Until ? "two holders" : "lock-delay ignored")}: {earlier}, then {later}");
            }
        }
    }
}
