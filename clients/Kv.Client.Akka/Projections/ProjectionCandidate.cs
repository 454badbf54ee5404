using System.Text;
using Akka.Event;
using Kv.Actors.Events;
using Kv.Client.Connections;

namespace Kv.Client.Akka;

/// <summary>A process's part in a projection: it polls the owner key, and runs the projection when no other process does.</summary>
/// <remarks>A cluster singleton would need an Akka cluster, and would not start while the oldest node lacks a newly deployed projection.</remarks>
/// <param name="node">Identifies this process to an operator.</param>
internal sealed class ProjectionCandidate(ProjectionDefinition projection, string node)
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(5);

    private volatile ProjectionOwner? _owner;
    private volatile ProjectionState? _state;
    private volatile string? _storeProblem;
    private volatile string? _publishedProblem;
    private volatile string? _cleanupProblem;
    private long _checkedRegistration;

    /// <summary>The projection's problem, wherever it runs; null if there is none.</summary>
    public string? Problem => Failure ?? _state?.Obstacle ?? _cleanupProblem ?? (_state is { IsIncomplete: true } ? projection.IncompleteReport : null);

    private string? Failure => _owner?.Problem ?? _storeProblem ?? _publishedProblem;

    /// <summary>The projection's offset if it may make no progress; otherwise null. An owner without an event may have a reader that hangs.</summary>
    private long? StalledAt => _state switch
    {
        null => null,
        { HasOwner: true, Position: not null } when Failure is null && _owner is not { Timestamp: null } => null,
        var state => state.Position ?? 0,
    };

    public async Task RunAsync(CancellationToken stopping)
    {
        Telemetry.EnterBackground();
        using var lag = new ProjectionLag(projection, () => _owner?.Timestamp);
        await Task.WhenAll(
            RepeatAsync("use the store", PollAsync, problem => _storeProblem = problem, stopping),
            RepeatAsync("remove deleted events", ReleaseAsync, problem => _cleanupProblem = problem, stopping),
            RepeatAsync("measure its lag", cancel => lag.UpdateAsync(StalledAt, cancel), report: null, stopping)).ConfigureAwait(false);
        await ResignAsync().ConfigureAwait(false);
    }

    /// <summary>Runs a step every second, and logs the first of consecutive failures.</summary>
    private async Task RepeatAsync(string purpose, Func<CancellationToken, Task> step, Action<string?>? report, CancellationToken stopping)
    {
        string? problem = null;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await step(stopping).ConfigureAwait(false);
                problem = null;
            }
            catch (Exception failure)                          // catch all: a client and a member throw different types, and the polling must continue
            {
                if (problem is null && !stopping.IsCancellationRequested)
                {
                    projection.Log.Warning("The projection {0} cannot {1}, and keeps trying: {2}", projection.Options.Name, purpose, failure.Message);
                }

                problem = $"cannot {purpose}: {failure.Message}";
            }

            report?.Invoke(problem);
            await Task.Delay(_pollInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>After a registration, all held events are checked once, because an earlier version may have had another tag.</summary>
    private async Task ReleaseAsync(CancellationToken cancel)
    {
        if (_owner is not null && _state is { Newest: { } offset, Registration.ModRevision: var registration })
        {
            var before = registration == _checkedRegistration ? offset.NextRevision : EventKeys.MaxNumber;
            await new ProjectionCleanup(projection.Store, projection.Journal.Keys, projection.Options.Name).ReleaseAsync(before, cancel).ConfigureAwait(false);
            _checkedRegistration = registration;
        }
    }

    private async Task PollAsync(CancellationToken cancel)
    {
        var wasRefused = _state?.RefusedRebuild is not null;
        var state = _state = await ProjectionState.ReadAsync(projection, projection.Store.Events, cancel).ConfigureAwait(false);
        if (state.RefusedRebuild is { } refusal && !wasRefused)
        {
            projection.Log.Error("The projection {0} cannot run on this node: {1}", projection.Options.Name, refusal);
        }

        if (state.NeedsRegistration)
        {
            var registration = projection.Keys.Register(state.Registration);
            if (state.Offset is not null && !state.IsLossAccepted)       // a removal just now must not end the lower version
            {
                registration.Conditions.Add((projection.Keys.DeletedTag, state.LastRemoval));
            }

            await projection.Store.Events.CommitAsync([registration]).ConfigureAwait(false);
        }

        var mayRun = state is { IsSuperseded: false, RefusedRebuild: null };
        if (_owner is { } owner)
        {
            var isStillOwner = mayRun && await owner.CheckAsync(cancel).ConfigureAwait(false);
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

        _publishedProblem = state is { IsSuperseded: true, HasOwner: false } ? null : state.Failure;
        if (mayRun && await projection.Store.FindUnownedAsync(projection.Keys.Owner, cancel).ConfigureAwait(false) is { } revision)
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
                projection.Log.Info("The projection {0} runs on this node", projection.Options.Name);
                _owner = new ProjectionOwner(projection, lease, identity, _publishedProblem);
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
            projection.Log.Info("The projection {0} no longer runs on this node", projection.Options.Name);
        }
    }
}
