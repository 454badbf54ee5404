using Kv.Chaos.Clients;
using Kv.Chaos.Faults;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.History;

namespace Kv.Chaos.Recipes;

/// <summary>Tries all recipes of the client at once on one cluster under faults.</summary>
internal static class RecipeRun
{
    /// <summary>Time after the faults within which all trials must finish their work.</summary>
    private static readonly TimeSpan _recovery = TimeSpan.FromMinutes(2);

    /// <summary>Maximum extra time for trials that the faults have kept from making any progress.</summary>
    private static readonly TimeSpan _extension = Eventually.Limit;

    /// <summary>Runs to the end.</summary>
    /// <returns>The trials, with their findings and counts.</returns>
    public static async Task<(IReadOnlyList<Trial> Trials, IReadOnlyList<Violation> Violations)> RunAsync(
        ChaosOptions options, CancellationToken cancellation = default)
    {
        await using var cluster = await ChaosCluster.StartAsync(
            options.Kind, proxies: true, smallDisk: false, peerTls: false, slowSyncs: false, options.Build);
        await MemberStatus.WholeAsync(cluster);                     // a fault may need the members' files
        options.Log($"seed {options.Seed}, {options.Kind}, {options.Time.TotalSeconds:F0}s of faults");
        var endpoints = cluster.Members.Urls;
        var seed = options.Seed;
        IReadOnlyList<Trial> trials =
        [
            new VisitorsTrial(
                "lock", endpoints, seed, places: 1, canShare: false, static (locks, _, stop) => locks.CreateLock("lock").AcquireAsync(cancellationToken: stop)),
            new VisitorsTrial(
                "semaphore", endpoints, seed, places: 2, canShare: false,
                static (locks, _, stop) => locks.CreateSemaphore("semaphore", 2).AcquireAsync(cancellationToken: stop)),
            new VisitorsTrial(
                "reader-writer lock", endpoints, seed, places: 1, canShare: true,
                static (locks, shares, stop) => locks.CreateReaderWriterLock("book") is var book && shares
                    ? book.AcquireReadLockAsync(cancellationToken: stop) : book.AcquireWriteLockAsync(cancellationToken: stop)),
            new ElectionTrial(endpoints, seed),
            new QueueTrial(endpoints, seed),
            new BarrierTrial(endpoints, seed),
            new DoubleBarrierTrial(endpoints, seed),
            new GroupTrial(endpoints, seed),
        ];
        using var faults = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var isOurs = options.Kind == ServerKind.KvActors;
        var nemesis = new Nemesis(
            cluster, new FaultPlan(ClientSeed.Of(seed, "faults"), canFillDisk: false, canGoBack: isOurs, canRenew: false, canPause: isOurs),
            ClientSeed.Of(seed, "nemesis"), options.Log);
        var breaking = nemesis.RunAsync(faults.Token);
        var running = trials.ToDictionary(static trial => trial, trial => trial.RunAsync(faults.Token));
        await Task.WhenAny([UntilShownAsync(trials, options.Time, faults.Token), breaking, .. running.Values]);        // a trial that ends early has failed
        await faults.CancelAsync();
        await breaking;
        cluster.Members.Revive();
        await Task.WhenAny(Task.WhenAll(running.Values), Task.Delay(_recovery, CancellationToken.None));
        return (trials,
        [
            .. trials.SelectMany(static trial => trial.Found),
            .. running.Where(static trial => !trial.Value.IsCompletedSuccessfully).Select(static trial =>
                new Violation(trial.Key.Name, trial.Value.Exception?.ToString() ?? $"has not come to its end within {_recovery} after the faults")),
        ]);
    }

    private static async Task UntilShownAsync(IReadOnlyList<Trial> trials, TimeSpan time, CancellationToken stop)
    {
        await Task.Delay(time, stop);
        await Eventually.HoldsWithinAsync(_extension, () => Task.FromResult(stop.IsCancellationRequested || trials.All(static trial => trial.Shown > 0)));
    }
}
