using Kv.Client.Recipes;

namespace Kv.Chaos.Recipes;

/// <summary>Checks that no participant passes a closed barrier, and that all pass when it opens.</summary>
internal sealed class BarrierTrial(string[] endpoints, int seed) : Trial("barrier", endpoints, seed)
{
    private const int Waiting = 3;

    public override async Task RunAsync(CancellationToken stop)
    {
        var random = RandomOf("gatekeeper");
        await using var gatekeeper = Connect();
        for (var round = 0; !stop.IsCancellationRequested; round++)
        {
            var name = $"{Name}/{round}";
            var barrier = new KvBarrier(gatekeeper, name);
            await AnsweredAsync(() => barrier.CloseAsync());
            var isOpening = false;
            var waiting = Enumerable.Range(0, Waiting).Select(async _ =>
            {
                await using var kv = Connect();
                await AnsweredAsync(() => new KvBarrier(kv, name).WaitAsync());
                if (!Volatile.Read(ref isOpening))
                {
                    Report($"{name} was passed while it was closed");
                }
            }).ToList();
            await RestAsync(random, 1000);
            Volatile.Write(ref isOpening, true);
            await AnsweredAsync(() => barrier.OpenAsync());
            await Task.WhenAll(waiting);
            Show();
        }
    }
}
