using Kv.Client.Recipes;

namespace Kv.Chaos.Recipes;

/// <summary>Checks that a group lists each member while it belongs to the group, numbers members in order of arrival, and drops departed members.</summary>
internal sealed class GroupTrial(string[] endpoints, int seed) : Trial("group", endpoints, seed)
{
    private const int Members = 3;
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(3);

    private long _newest;

    public override async Task RunAsync(CancellationToken stop)
    {
        await using var kv = Connect();
        var group = new KvGroup(kv, Name, _ttl);
        using var end = new CancellationTokenSource();
        IReadOnlyList<string> watched = [];
        var watching = WatchAsync();
        await Task.WhenAll(Enumerable.Range(0, Members).Select(i => ComeAndGoAsync(i, stop)));
        await using var last = await AnsweredAsync(() => group.JoinAsync("last"));
        // Members that vanished without leaving are dropped when their leases end.
        while ((await AnsweredAsync(() => group.ListAsync())).Count > 1 || !Volatile.Read(ref watched).SequenceEqual(["last"]))
        {
            await Task.Delay(100, CancellationToken.None);
        }

        await end.CancelAsync();
        await watching;

        async Task WatchAsync()
        {
            try
            {
                await foreach (var members in group.WatchAsync(end.Token))
                {
                    Volatile.Write(ref watched, [.. members.Select(static member => member.Value.ToString())]);
                }
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                // The expected cancellation.
            }
        }
    }

    private async Task ComeAndGoAsync(int member, CancellationToken stop)
    {
        var random = RandomOf($"member {member}");
        while (!stop.IsCancellationRequested)
        {
            await using var kv = Connect();
            var group = new KvGroup(kv, Name, _ttl);
            var newest = Volatile.Read(ref _newest);
            var self = await AnsweredAsync(() => group.JoinAsync($"{member}"));
            if (self.Number <= newest)
            {
                Report($"a member has number {self.Number}, and one that came before it {newest}");
            }

            for (var seen = newest; seen < self.Number && Interlocked.CompareExchange(ref _newest, self.Number, seen) != seen;
                seen = Volatile.Read(ref _newest))
            {
                // Another member has raised it.
            }

            for (var looks = random.Next(1, 10); looks > 0 && self.IsHeld; looks--)
            {
                var members = await AnsweredAsync(() => group.ListAsync());
                if (!members.Any(one => one.Key == self.Key) && self.IsHeld)
                {
                    Report($"member {self.Number} counts as one, and the group does not have it");
                }

                Show();
                await RestAsync(random, 200);
            }

            if (random.Next(4) > 0)
            {
                await self.DisposeAsync();                       // the others vanish without leaving
            }
        }
    }
}
