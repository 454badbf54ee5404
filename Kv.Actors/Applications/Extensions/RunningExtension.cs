using Akka.Actor;
using Kv.Actors.Consumers;
using Kv.Actors.Metrics;
using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>The state that <see cref="ExtensionsActor"/> keeps for one extension: its actor, its failures and its thread.</summary>
internal sealed class RunningExtension
{
    /// <summary>Fewer failures in a row may follow from one election.</summary>
    private const int ManyFailures = 3;
    private const int MaxErrorLength = 1000;

    private static readonly TimeSpan _shortestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMinutes(1);

    private readonly Gauge _running, _stuck;
    private readonly Counter _failures;
    private TimeSpan _pause = _shortestPause;
    private MonotonicTime _startedAt, _failedAt;
    private MonotonicTime? _askedAt;
    private int _failuresInRow;
    private string _error = "";
    private long _allocatedBefore;

    /// <summary>Registers the extension's metric series.</summary>
    public RunningExtension(ExtensionType type, ExtensionServices services)
    {
        var metrics = services.Metrics;
        Type = type;
        Requests = new RequestLimiter(services.MaxRequests);
        Thread = new ExtensionThread();
        (_running, _failures) = (metrics.Running.With(type.Name), metrics.Failures.With(type.Name));
        _stuck = metrics.StuckSeconds.With(type.Name);
        metrics.BlockedSeconds.With(type.Name).From(() => Thread.Blocked.TotalSeconds);
        metrics.Writes.With(type.Name).From(() => Requests.Accepted);
        metrics.AllocatedBytes.With(type.Name).From(() => Thread.AllocatedBytes);
    }

    /// <summary>The extension's actor class.</summary>
    public ExtensionType Type { get; }

    /// <summary>Tells whether the thread is blocked.</summary>
    public ExtensionThread Thread { get; }

    /// <summary>Its writes in flight, including those of earlier starts.</summary>
    public RequestLimiter Requests { get; }

    /// <summary>Bytes that the thread has allocated since the actor started.</summary>
    public long AllocatedSinceStart => Thread.AllocatedBytes - _allocatedBefore;

    /// <summary>The actor; null while there is none.</summary>
    public IActorRef? Actor { get; private set; }

    public KvContext? Context { get; private set; }

    public int Starts { get; private set; }

    /// <summary>The failure for which the actor is being stopped.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The exception that a persistent actor has just logged. It stops itself when it cannot recover or persist.</summary>
    public Exception? LoggedFailure { get; set; }

    /// <summary>Whether the actor is being stopped because it should not run here any more.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether the extension has stopped itself.</summary>
    public bool IsDone { get; set; }

    public void Started(IActorRef actor, KvContext context, MonotonicTime now)
    {
        _failuresInRow = now.Since(_failedAt) > 2 * _longestPause ? 0 : _failuresInRow;
        (Actor, Context, _startedAt, _allocatedBefore) = (actor, context, now, Thread.AllocatedBytes);
        Starts++;
        _running.Set(1);
    }

    /// <summary>Counts a failure.</summary>
    /// <returns>The delay before the next start. It doubles up to a minute, and is reset when the extension runs for longer than that.</returns>
    public TimeSpan Failed(MonotonicTime now, string error)
    {
        _failures.Add();
        var hadRecovered = now.Since(_startedAt) > _longestPause;
        var pause = hadRecovered ? _shortestPause : _pause;
        _pause = pause * 2 > _longestPause ? _longestPause : pause * 2;
        _failuresInRow = hadRecovered ? 1 : _failuresInRow + 1;
        _failedAt = now;
        _error = error[..Math.Min(error.Length, MaxErrorLength)];
        return pause;
    }

    /// <summary>Asks the actor whether it handles messages, unless it has yet to answer. It does not while an asynchronous handler waits.</summary>
    public void Ask(MonotonicTime now, IActorRef replyTo)
    {
        if (_askedAt is null && Actor is { } actor)
        {
            _askedAt = now;
            actor.Tell(new Identify(Type.Name), replyTo);
        }
    }

    public void Answered() => (_askedAt, LoggedFailure) = (null, null);

    /// <summary>Updates the time for which it is stuck, and returns its problem; null if it has none.</summary>
    public ExtensionProblem? FindProblem(MonotonicTime now)
    {
        var unanswered = _askedAt is { } asked ? now.Since(asked) : TimeSpan.Zero;
        var slowest = Context?.Consumers.Slowest;
        var uncommitted = slowest?.Progress.WithoutCommit ?? TimeSpan.Zero;
        var stuckFor = unanswered > uncommitted ? unanswered : uncommitted;
        _stuck.Set((long)stuckFor.TotalSeconds);

        // Without an actor, it waits for its restart, or is no longer needed on this member.
        var isRecent = Actor is null ? now.Since(_failedAt) <= 2 * _longestPause : now.Since(_startedAt) <= _longestPause;
        var failures = _failuresInRow >= ManyFailures && isRecent ? _failuresInRow : 0;
        if (stuckFor < ConsumerProgress.StuckAfter)
        {
            return failures > 0 ? new ExtensionProblem(Type.Name, failures, _error, TimeSpan.Zero) : null;
        }

        return new ExtensionProblem(Type.Name, Failures: 0, uncommitted >= ConsumerProgress.StuckAfter ? slowest!.StuckReport : "", stuckFor);
    }

    /// <summary>Records that the actor has stopped, and releases the resources of its context.</summary>
    public void Ended()
    {
        Context?.End();
        (Actor, Context, Failure, IsStopping) = (null, null, null, false);
        Answered();
        _running.Set(0);
    }
}
