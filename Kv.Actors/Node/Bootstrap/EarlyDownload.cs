using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Downloads a continuous backup while the member still waits for other members. If a running cluster answers, the download is abandoned.</summary>
#pragma warning disable CA1001 // EndAsync disposes it
internal sealed class EarlyDownload
#pragma warning restore CA1001
{
    private readonly ContinuousRestore _restore;
    private readonly CancellationTokenSource _abandon;

    /// <summary>Begins the download, unless the plan cannot be carried out on this member.</summary>
    public EarlyDownload(RestorePlan plan, HostServices host, KvSettings settings)
    {
        _restore = plan.Continuous ?? throw new ArgumentException($"{plan.Backup.Path} is not a continuous backup", nameof(plan));
        _abandon = CancellationTokenSource.CreateLinkedTokenSource(host.Stopping);
        Done = plan is { WhyNotHere: null, WhyOutdated: null }
            ? _restore.RebuildAsync(host.Disk, ScratchDirectory.ForRestore(settings.DataDir), settings.KeyCapacity, _abandon.Token)
            : Task.CompletedTask;
    }

    /// <summary>Completes when the state is rebuilt, or fails as the rebuild of a <see cref="ContinuousRestore"/> does.</summary>
    public Task Done { get; }

    /// <summary>Stops the download if it still runs, and deletes its files. Its failure no longer matters.</summary>
    public Task EndAsync()
    {
        _abandon.Cancel();
        return DeleteAsync();
    }

    private async Task DeleteAsync()
    {
        await Done.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _abandon.Dispose();
        _restore.Dispose();
    }
}
