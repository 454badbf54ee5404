using Akka.Actor;
using Kv.Actors.Metrics;
using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>The state that <see cref="ExtensionsActor"/> keeps for one extension: its actor, its failures and its thread.</summary>
internal sealed class RunningExtension
{
    private static readonly TimeSpan _shortestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMinutes(1);

    private readonly Gauge _running;
    private readonly Counter _failures;
    private TimeSpan _pause = _shortestPause;
    private MonotonicTime _startedAt;
    private long _allocatedBefore;

    /// <summary>Registers the extension's metric series.</summary>
    public RunningExtension(ExtensionType type, ExtensionServices services)
    {
        var metrics = services.Metrics;
        Type = type;
        Requests = new RequestLimiter(services.MaxRequests);
        Thread = new ExtensionThread();
        (_running, _failures) = (metrics.Running.With(type.Name), metrics.Failures.With(type.Name));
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

    /// <summary>Whether the actor is being stopped because it should not run here any more.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether the extension has stopped itself.</summary>
    public bool IsDone { get; set; }

    public void Started(IActorRef actor, KvContext context, MonotonicTime now)
    {
        (Actor, Context, _startedAt, _allocatedBefore) = (actor, context, now, Thread.AllocatedBytes);
        Starts++;
        _running.Set(1);
    }

    /// <summary>Counts a failure.</summary>
    /// <returns>The delay before the next start. It doubles up to a minute, and is reset when the extension runs for longer than that.</returns>
    public TimeSpan Failed(MonotonicTime now)
    {
        _failures.Add();
        var pause = now.Since(_startedAt) > _longestPause ? _shortestPause : _pause;
        _pause = pause * 2 > _longestPause ? _longestPause : pause * 2;
        return pause;
    }

    /// <summary>Records that the actor has stopped, and releases the resources of its context.</summary>
    public void Ended()
    {
        Context?.End();
        (Actor, Context, Failure, IsStopping) = (null, null, null, false);
        _running.Set(0);
    }
}
