using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;

namespace Kv.Actors.Monitoring;

/// <summary>Logs when the disk stops responding and when it responds again. The member waits for the disk without a time limit.</summary>
/// <remarks>
/// It has its own thread, because a sole voter writes its log on the thread of its Raft and store actors.
/// While that thread waits for the disk, this actor also fails the requests that time out.
/// </remarks>
internal sealed class DiskStallActor : HandlerActor, IWithTimers
{
    private readonly DiskWait _wait;
    private readonly ProposalTable _waiting;
    private readonly KvSettings _settings;
    private readonly TimeProvider _clock;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private TimeSpan _longest;
    private TimeSpan _nextReport;

    /// <summary>Creates the actor, which checks twice in each election timeout.</summary>
    public DiskStallActor(DiskWait wait, ProposalTable waiting, KvSettings settings, TimeProvider clock)
    {
        (_wait, _waiting, _settings, _clock, _nextReport) = (wait, waiting, settings, clock, settings.ElectionTimeout);
        Receive<Check>(_ => CheckWait());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Check.Instance, Check.Instance, _settings.ElectionTimeout / 2);
    }

    private void CheckWait()
    {
        var elapsed = _wait.Elapsed;
        if (elapsed < _longest)
        {
            _log.Info("the disk answers again, and log writes continue: after at least {0} ms", (long)_longest.TotalMilliseconds);
            (_longest, _nextReport) = (TimeSpan.Zero, _settings.ElectionTimeout);
        }

        if (elapsed < _settings.ElectionTimeout)
        {
            return;
        }

        _longest = elapsed;
        _waiting.Sweep(MonotonicTime.Now(_clock).Plus(-_settings.RequestTimeout), KvError.Timeout);
        if (elapsed >= _nextReport)
        {
            _nextReport = 2 * elapsed;                         // a stall may last for hours, so the reports become rarer
            _log.Warning(
                "the disk has not answered for {0} ms; until it does, this member stores no writes: {1}",
                (long)elapsed.TotalMilliseconds, _settings.WalDir);
        }
    }

    private sealed record Check
    {
        public static readonly Check Instance = new();
    }
}
