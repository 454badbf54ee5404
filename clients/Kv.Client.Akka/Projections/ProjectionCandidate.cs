using System.Text;
using Akka.Event;

namespace Kv.Client.Akka;

/// <summary>A process's part in a projection: it polls the owner key, and runs the projection when no other process does.</summary>
/// <remarks>A cluster singleton would need an Akka cluster, and would not start while the oldest node lacks a newly deployed projection.</remarks>
/// <param name="node">Identifies this process to an operator.</param>
internal sealed class ProjectionCandidate(ProjectionDefinition projection, string node, ILoggingAdapter log)
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(5);

    private volatile ProjectionOwner? _owner;
    private volatile string? _storeProblem;
    private volatile string? _publishedProblem;

    /// <summary>Why the projection makes no progress, wherever it runs; null if nothing is wrong.</summary>
    public string? Problem => _owner?.Problem ?? _storeProblem ?? _publishedProblem;

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await PollAsync(stopping).ConfigureAwait(false);
                _storeProblem = null;
            }
            catch (Exception failure)                          // catch all: a client and a member throw different types, and the polling must continue
            {
                if (_storeProblem is null && !stopping.IsCancellationRequested)
                {
                    log.Warning("The projection {0} cannot use the store, and keeps trying: {1}", projection.Options.Name, failure.Message);
                }

                _storeProblem = $"cannot use the store: {failure.Message}";
            }

            await Task.Delay(_pollInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await ResignAsync().ConfigureAwait(false);
    }

    private async Task PollAsync(CancellationToken cancel)
    {
        if (_owner is { } owner)
        {
            var isStillOwner = await owner.CheckAsync(cancel).ConfigureAwait(false);
            if (isStillOwner)
            {
                return;
            }

            _publishedProblem = owner.Problem;
            await ResignAsync().ConfigureAwait(false);
            if (owner.HasGivenUp)
            {
                await Task.Delay(2 * _pollInterval, cancel).ConfigureAwait(false);         // so that another process wins, if there is one
            }
        }

        var (found, _) = await projection.Store.Events.GetAsync([projection.Keys.Failure], cancel).ConfigureAwait(false);
        _publishedProblem = found[0] is { } failure ? Encoding.UTF8.GetString(failure.Value.Span) : null;
        if (await projection.Store.FindUnownedAsync(projection.Keys.Owner, cancel).ConfigureAwait(false) is { } revision)
        {
            await CampaignAsync(revision, cancel).ConfigureAwait(false);
        }
    }

    private async Task CampaignAsync(long revision, CancellationToken cancel)
    {
        var identity = Encoding.UTF8.GetBytes($"{node} {Guid.NewGuid():n}");
        var lease = await projection.Store.GrantAsync(_ttl, cancel).ConfigureAwait(false);
        try
        {
            var hasWon = await lease.TryPutAsync(projection.Keys.Owner, identity, revision, cancel).ConfigureAwait(false);
            if (hasWon)
            {
                log.Info("The projection {0} runs on this node", projection.Options.Name);
                _owner = new ProjectionOwner(projection, lease, identity, _publishedProblem, log);
                _publishedProblem = null;
                _owner.Start();
            }
        }
        finally
        {
            if (_owner is null)
            {
                await lease.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task ResignAsync()
    {
        if (_owner is not { } owner)
        {
            return;
        }

        try
        {
            await owner.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _owner = null;
            log.Info("The projection {0} no longer runs on this node", projection.Options.Name);
        }
    }
}
