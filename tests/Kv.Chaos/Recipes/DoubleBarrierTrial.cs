using Kv.Client.Recipes;

namespace Kv.Chaos.Recipes;

/// <summary>Checks that no participant enters a double barrier before all have arrived, or leaves it before all are done or gone.</summary>
internal sealed class DoubleBarrierTrial(string[] endpoints, int seed) : Trial("double barrier", endpoints, seed)
{
    private const int Count = 3;

    public override async Task RunAsync(CancellationToken stop)
    {
        for (var round = 0; !stop.IsCancellationRequested; round++)
        {
            var (barrier, here, working) = ($"{Name}/{round}", 0, new KvMembership?[Count]);
            await Task.WhenAll(Enumerable.Range(0, Count).Select(async i =>
            {
                var random = RandomOf($"{barrier} {i}");
                await using var kv = Connect();
                var step = new KvDoubleBarrier(kv, barrier, Count, TimeSpan.FromSeconds(3));
                await RestAsync(random, 500);
                Interlocked.Increment(ref here);
                var inside = await step.EnterAsync();
                if (Volatile.Read(ref here) is < Count and var seen)
                {
                    Report($"{barrier} was entered when {seen} of {Count} were there");
                }

                Volatile.Write(ref working[i], inside);
                await RestAsync(random, 500);
                Volatile.Write(ref working[i], null);
                await AnsweredAsync(() => step.LeaveAsync(inside));
                // A participant that lost its lease counts as gone, although it keeps working.
                if (working.Count(static other => other is { IsHeld: true }) is > 0 and var left)
                {
                    Report($"{barrier} was left while {left} were not done");
                }
            }));
            Show();
        }
    }
}
