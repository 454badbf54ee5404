using Akka.Actor;
using Akka.Dispatch;

namespace Kv.Actors.Dispatch;

/// <summary>Runs and measures the turns of one user actor. While the actor is busy, each turn needs the permission of the <see cref="ActorPacer"/>.</summary>
/// <param name="mailbox">One run of the mailbox is one turn.</param>
/// <param name="threads">The executor that runs the turns.</param>
/// <param name="pacer">Throttles busy actors.</param>
internal sealed class PacedTurns(Mailbox mailbox, ActorPath path, ExecutorService threads, ActorPacer pacer) : IRunnable
{
    /// <summary>A turn takes no further message after this time. Shorter turns are added up until they reach half of it.</summary>
    private static readonly TimeSpan _longestTurn = TimeSpan.FromMilliseconds(1);

    /// <summary>A shorter turn counts entirely as CPU time, because reading the thread's CPU time costs more than a small message.</summary>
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

    /// <summary>The length of the mailbox when this turn was requested from the pacer; null if the turn is not throttled.</summary>
    private int? _backlogWhenPaced;

    /// <summary>The number of requested turns that have not ended. A mailbox requests its next turn before the current one returns.</summary>
    private int _asked;

    public ActorPath Path => path;

    /// <summary>Whether the current turn should end before the next message.</summary>
    public bool IsOver => _messages > 0 && pacer.Clock.GetElapsedTime(_began) >= _longestTurn;

    /// <summary>Records that the current turn handles one more message.</summary>
    public void CountMessage() => _messages++;

    /// <summary>Requests a turn.</summary>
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

        _messages = 0;
        try
        {
            mailbox.Run();

            // Use the whole granted turn, even if the dispatcher delivers only a few messages for each run.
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
                pacer.End();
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
