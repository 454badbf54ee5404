using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;

namespace Kv.Actors.AutoCompaction;

/// <summary>Runs the checks of the history one at a time: every second, when it is told to, and again after one that has changed something.</summary>
internal sealed class AutoCompactActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    private readonly Func<Task<bool>> _check;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private bool _isChecking, _isDueAgain;

    /// <param name="check">Makes one check, and returns whether it has changed the store.</param>
    public AutoCompactActor(Func<Task<bool>> check)
    {
        _check = check;
        Receive<Check>(_ => Begin());
        Receive<Checked>(done => End(done.HasChanged));
        Receive<Status.Failure>(failed =>
        {
            _log.Error(failed.Cause, "the check of the history has failed and will be retried: {0}", failed.Cause.Message);
            End(hasChanged: false);
        });
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Begin();
    }

    private void Begin()
    {
        _isDueAgain = _isChecking;
        if (!_isChecking)
        {
            _isChecking = true;
            _check().PipeTo(Self, success: static hasChanged => new Checked(hasChanged));
        }
    }

    private void End(bool hasChanged)
    {
        _isChecking = false;
        if (hasChanged || _isDueAgain)
        {
            Begin();
        }
        else
        {
            Timers.StartSingleTimer(Check.Instance, Check.Instance, _interval);
        }
    }

    /// <summary>Asks for a check now.</summary>
    public sealed record Check
    {
        public static readonly Check Instance = new();
    }

    private sealed record Checked(bool HasChanged);
}
