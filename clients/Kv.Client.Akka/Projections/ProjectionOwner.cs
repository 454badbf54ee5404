using System.Text;
using Akka.Event;
using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Runs a projection while this process has its owner key: restarts failed runs with back-off, and publishes their failures.</summary>
/// <param name="identity">This process's value of the owner key.</param>
/// <param name="lastProblem">The failure of the previous owner. It is reported until this one makes progress.</param>
internal sealed class ProjectionOwner(ProjectionDefinition projection, IOwnerLease lease, byte[] identity, string? lastProblem) : IAsyncDisposable
{
    /// <summary>After this many failures in a row another process may try, because the cause may be this one's permissions, network or version.</summary>
    private const int MaxFailures = 5;

    private static readonly TimeSpan _pauseWhenFenced = TimeSpan.FromMilliseconds(100);

    private readonly ProjectionProgress _progress = new(projection.Options.Name, projection.Store.Events.Clock, lastProblem);
    private readonly CancellationTokenSource _ended = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost);
    private volatile Attempt? _attempt;
    private Task _running = Task.CompletedTask;

    /// <inheritdoc cref="ProjectionProgress.Problem"/>
    public string? Problem => _progress.Problem;

    /// <inheritdoc cref="ProjectionProgress.Timestamp"/>
    public long? Timestamp => _progress.Timestamp;

    /// <summary>Whether the runs have failed so often that this process offers the projection to the others.</summary>
    public bool HasGivenUp { get; private set; }

    public void Start() => _running = Task.Run(RunAsync);

    /// <summary>Compares the store with this process's state. An idle or failing run commits nothing, so it would not notice a change itself.</summary>
    /// <returns>Whether this process still owns the projection.</returns>
    public async Task<bool> CheckAsync(CancellationToken cancel)
    {
        var keys = projection.Keys;
        var attempt = _attempt;
        var expected = attempt?.Writer.OffsetRevision;
        var (found, _) = await projection.Store.Events.GetAsync([keys.Owner, keys.Offset, keys.Failure], cancel).ConfigureAwait(false);
        if (HasGivenUp || !lease.IsHeld || found[0] is not { } owner || !owner.Value.Span.SequenceEqual(identity))
        {
            return false;
        }

        var hasNotCommitted = expected != ProjectionWriter.Unknown && attempt?.Writer.OffsetRevision == expected;
        if (attempt is not null && hasNotCommitted && expected != (found[1]?.ModRevision ?? 0))
        {
            await attempt.Outdated.CancelAsync().ConfigureAwait(false);
        }

        await PublishAsync(found[2]?.Value ?? default).ConfigureAwait(false);
        return true;
    }

    /// <summary>Waits for the handler, and only then lets another process take over.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ended.Dispose();
        await lease.DisposeAsync().ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        var failures = 0;
        while (!_ended.IsCancellationRequested && !HasGivenUp)
        {
            var attempt = _attempt = new Attempt(new ProjectionWriter(projection, identity), new CancellationTokenSource());
            using var end = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token, attempt.Outdated.Token);
            var pause = _pauseWhenFenced;
            try
            {
                await new ProjectionRun(projection, _progress, lease, attempt.Writer).RunAsync(end.Token).ConfigureAwait(false);
            }
            catch (Exception ended) when (ended is ProjectionFencedException || end.IsCancellationRequested)
            {
                projection.Log.Debug("A run of the projection {0} has ended: {1}", projection.Options.Name, ended.Message);
            }
            catch (Exception failure)                          // catch all: the handler is the application's code
            {
                failures = _progress.Problem is null ? 1 : failures + 1;
                pause = TimeSpan.FromSeconds(1 << (failures - 1));
                var problem = _progress.Failed(failure);
                projection.Log.Error(failure, "The projection {0} {1} (retry in {2} s)", projection.Options.Name, problem, pause.TotalSeconds);
            }

            await Task.Delay(pause, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            HasGivenUp = failures == MaxFailures;
        }
    }

    private async Task PublishAsync(ReadOnlyMemory<byte> published)
    {
        var problem = Encoding.UTF8.GetBytes(Problem ?? "");
        if (published.Span.SequenceEqual(problem))
        {
            return;
        }

        var write = new EventStoreWrite();
        write.Values.Add((projection.Keys.Owner, identity));
        if (problem.Length > 0)
        {
            write.Puts.Add((projection.Keys.Failure, problem));
        }
        else
        {
            write.Deletes.Add((projection.Keys.Failure, null));
        }

        await projection.Store.Events.CommitAsync([write]).ConfigureAwait(false);
    }

    /// <param name="Outdated">Ends the run, or the back-off after it, when another client has changed the offset.</param>
    private sealed record Attempt(ProjectionWriter Writer, CancellationTokenSource Outdated);
}
