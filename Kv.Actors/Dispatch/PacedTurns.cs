using Akka.Actor;
using Akka.Dispatch;

namespace Kv.Actors.Dispatch;

/// <summary>The turns of one user actor: measures each, and asks the <see cref="ActorPacer"/> for the next one while the actor is busy.</summary>
/// <param name="mailbox">Running it is a turn.</param>
/// <param name="path">The actor's.</param>
/// <param name="threads">Run the turns.</param>
/// <param name="pacer">Holds busy actors back.</param>
internal sealed class PacedTurns(Mailbox mailbox, ActorPath path, ExecutorService threads, ActorPacer pacer) : IRunnable
{
    /// <summary>Time after which a turn takes no further message. A busy actor with shorter turns asks the pacer once for as many as fill half of it.</summary>
    private static readonly TimeSpan _longestTurn = TimeSpan.FromMilliseconds(1);

    /// <summary>A turn below this counts as having computed throughout: reading the thread's time costs more than a small message.</summary>
    private static readonly TimeSpan _shortTurn = TimeSpan.FromMicroseconds(100);

    /// <summary>The last reading of this thread's processor time.</summary>
    [ThreadStatic]
    private static (long At, TimeSpan Time) _reading;

    private ActorLoad _load;
    private long _began;
    private long _ended = pacer.Clock.GetTimestamp();
    private int _messages;
    private TimeSpan _computed;
    private TimeSpan _computedSincePaced;

    /// <summary>The length of the mailbox when the pacer was asked for this turn; null for a turn that it was not asked for.</summary>
    private int? _backlogWhenPaced;

    /// <summary>Turns that were asked for and have not ended. A mailbox asks for its next one before its current one has returned.</summary>
    private int _asked;

    /// <summary>The actor's path.</summary>
    public ActorPath Path => path;

    /// <summary>Whether the current turn should end before the next message.</summary>
    public bool IsOver => _messages > 0 && pacer.Clock.GetElapsedTime(_began) >= _longestTurn;

    /// <summary>Notes that the current turn handles one more message.</summary>
    public void CountMessage() => _messages++;

    /// <summary>Asks for a turn.</summary>
    public void Ask()
    {
        if (Interlocked.Increment(ref _asked) == 1)
        {
            _load.Idled(pacer.Clock.GetElapsedTime(_ended));
            Schedule();
        }
    }

    /// <summary>Hands the turn to a thread.</summary>
    public void Start() => threads.Execute(this);

    /// <inheritdoc/>
    public void Run()
    {
        var clock = pacer.Clock;
        _began = clock.GetTimestamp();
        if (_backlogWhenPaced is { } backlog)
        {
            var arrived = Math.Max(0, mailbox.MessageQueue.Count - backlog);
            _load.Waited(clock.GetElapsedTime(_ended, _began), _computed * arrived / Math.Max(1, _messages));
        }

        if (clock.GetElapsedTime(_reading.At, _began) >= _shortTurn)
        {
            _reading = (_began, pacer.Usage.Time());
        }

        var preemptionsBefore = _backlogWhenPaced is null ? 0 : pacer.Usage.Preemptions();
        _messages = 0;
        try
        {
            mailbox.Run();

            // A turn that the pacer gave is used up, however few messages the dispatcher hands out at a time.
            while (_backlogWhenPaced is not null && clock.GetElapsedTime(_began) < _longestTurn && Interlocked.CompareExchange(ref _asked, 1, 2) == 2)
            {
                mailbox.Run();
            }
        }
        finally
        {
            Measure();
            if (_backlogWhenPaced is not null)
            {
                pacer.End(preemptionsBefore);
            }

            if (Interlocked.Decrement(ref _asked) > 0)
            {
                Schedule();
            }
        }
    }

    /// <inheritdoc/>
    public void Execute() => Run();

    private void Measure()
    {
        _ended = pacer.Clock.GetTimestamp();
        var took = _computed = pacer.Clock.GetElapsedTime(_began, _ended);
        if (took >= _shortTurn)
        {
            var before = _reading.Time;
            _reading = (_ended, pacer.Usage.Time());
            _computed = _reading.Time - before;
        }

        _computedSincePaced += _computed;
        _load.Ran(_computed, took);
    }

    private void Schedule()
    {
        if (_load.IsBusy && _computedSincePaced >= _longestTurn / 2 && mailbox.MessageQueue.HasMessages)       // system messages alone never wait
        {
            (_backlogWhenPaced, _computedSincePaced) = (mailbox.MessageQueue.Count, TimeSpan.Zero);
            pacer.Ask(this);
        }
        else
        {
            _backlogWhenPaced = null;
            Start();
        }
    }
}
