using Kv.Client;
using Kv.Client.Locks;

namespace Kv.Chaos.Recipes;

/// <summary>Participants take a lock repeatedly. One of them vanishes every second time without releasing it.</summary>
/// <param name="name">The recipe.</param>
/// <param name="endpoints">The members.</param>
/// <param name="seed">Decides what is drawn.</param>
/// <param name="places">Maximum number of concurrent holders.</param>
/// <param name="canShare">Whether some participants take it in shared mode.</param>
/// <param name="acquire">Takes the lock; the flag selects shared mode.</param>
internal sealed class VisitorsTrial(
    string name, string[] endpoints, int seed, int places, bool canShare, Func<KvLockProvider, bool, CancellationToken, ValueTask<KvLockHandle>> acquire)
        : ExclusionTrial(name, endpoints, seed, places)
{
    private const int Visitors = 4;

    public override async Task RunAsync(CancellationToken stop)
    {
        await Task.WhenAll(Enumerable.Range(0, Visitors).Select(visitor => VisitAsync(visitor, stop)));
        await CheckCounterAsync();
    }

    private async Task VisitAsync(int visitor, CancellationToken stop)
    {
        var random = RandomOf($"visitor {visitor}");
        for (var visit = 0; !stop.IsCancellationRequested; visit++)
        {
            await using var kv = Connect();
            var shares = canShare && random.Next(2) == 0;
            try
            {
                var held = await acquire(new KvLockProvider(kv, Ttl), shares, stop);
                await HoldAsync(kv, held, shares, stop);
                if (visitor > 0 || visit % 2 == 0)
                {
                    await held.DisposeAsync();
                }
            }
            catch (KvUnavailableException)
            {
                // No member serves for the moment: come again.
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
