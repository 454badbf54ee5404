using Akka.Actor;
using Akka.Event;
using Akka.Streams;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>The parameters of a <see cref="WatchStreamActor"/>.</summary>
/// <param name="Limits">Bounds of the stream.</param>
/// <param name="Published">The root last published; called from the stream's thread.</param>
/// <param name="Write">Writes a batch to the client and flushes. Never called again before its task ends, nor after
/// <paramref name="Ended"/>.</param>
/// <param name="Ended">Completes when the last write has ended, successfully or with the write's failure.</param>
/// <param name="ProgressJitter">The share of the progress interval, from 0 to 0.1, that is added to it.</param>
/// <param name="Counters">The hub's event counters.</param>
/// <param name="Counts">This stream's entry in those counters, which it closes.</param>
/// <param name="Keys">Counts the long keys of all streams.</param>
/// <param name="Flows">Runs the flow to the client, which may outlive the actor by one write.</param>
/// <param name="Client">Is charged for the watchers; null for no limit.</param>
internal sealed record WatchStreamSetup(
    WatchLimits Limits,
    IActorRef Hub,
    Func<IWatchHistory> Published,
    Func<WatchResponseBatch, Task> Write,
    TaskCompletionSource Ended,
    double ProgressJitter,
    WatchEventCounters Counters,
    WatchEventCounters.Entry Counts,
    WatchKeyMemory Keys,
    IMaterializer Flows,
    ClientAccount? Client);

/// <summary>
/// The actor of one watch stream: passes messages to <see cref="WatchStreamCore"/>, sends its commands to the hub, and answers the
/// flow's requests.
/// </summary>
/// <remarks>Accepts <see cref="WatchStreamCommand"/>. Stopping it ends the stream.</remarks>
internal sealed class WatchStreamActor : HandlerActor, IWithTimers
{
    /// <summary>Approximate limit of the bytes in one write, so that one flush serves many events.</summary>
    private const long BatchBytes = 256 * 1024;

    private readonly WatchStreamSetup _setup;
    private readonly WatchStreamCore _core;
    private readonly WatchDemand _demand;
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private readonly WatchEventCounters.Entry _counts;
    private bool _isReadingHistory;
    private bool _flowing;

    /// <summary>Creates a stream without watchers.</summary>
    public WatchStreamActor(WatchStreamSetup setup)
    {
        ArgumentNullException.ThrowIfNull(setup);
        _setup = setup;
        _core = new WatchStreamCore(setup.Limits, setup.Keys, setup.Client);
        _counts = setup.Counts;
        _demand = new WatchDemand(Self, _counts);
        Receive<WatchStreamCommand>(Handle);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Current => _setup.Published().CurrentRevision;

    /// <summary>Whether responses are queued for the client, or history remains to be read for it.</summary>
    private bool HasMore => _core.QueuedResponses > 0 || _core.HasUnsynced;

    public static Props Props(WatchStreamSetup setup) => ActorProps.Of(() => new WatchStreamActor(setup));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        var (ended, demand, self) = (_setup.Ended, _demand, Self);
        WatchFlow.Run(
            demand,
            _setup.Write,
            failure =>
            {
                if (failure is null)
                {
                    ended.TrySetResult();
                }
                else
                {
                    ended.TrySetException(failure);
                }

                if (!demand.IsStopped)
                {
                    self.Tell(new WatchStreamCommand.FlowEnded(failure), ActorRefs.NoSender);
                }
            },
            _setup.Flows,
            Context.Props.Dispatcher);
        _flowing = true;
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _demand.Stop();
        _core.Close();
        _setup.Counters.Close(_counts);
        if (!_flowing)
        {
            _setup.Ended.TrySetException(new InvalidOperationException("the watch stream could not start"));
        }

        foreach (var waiting in _waiting)
        {
            waiting.TrySetResult();
        }

        base.PostStop();
    }

    /// <summary>One handler for all commands, because a handler for each would cost every stream kilobytes.</summary>
    private void Handle(WatchStreamCommand command)
    {
        switch (command)
        {
            case WatchStreamCommand.Push push:
                _core.OnPush(push.Matches);
                break;
            case WatchStreamCommand.Pull:
                break;
            case WatchStreamCommand.Joined joined:
                _core.OnJoined(joined.Cursors, joined.Root);
                break;
            case WatchStreamCommand.Create create:
                Create(create);
                break;
            case WatchStreamCommand.Cancel cancel:
                _core.Cancel(cancel.WatchId, Current);
                break;
            case WatchStreamCommand.Refuse refuse:
                _core.Refuse(refuse.Reason, Current);
                break;
            case WatchStreamCommand.RequestProgress:
                _core.RequestProgress(Current);
                break;
            case WatchStreamCommand.AccessChanged:
                _core.CheckWatchers(_setup.Published());
                break;
            case WatchStreamCommand.ProgressAt at:
                _core.OnProgress(at.Revision, at.Periodic);
                break;
            case WatchStreamCommand.ProgressTick:
                _core.ProgressTick(Current);
                break;
            case WatchStreamCommand.ReadHistory:
                _isReadingHistory = false;
                break;
            case WatchStreamCommand.Left left:
                _core.OnLeft(left.Revision);
                break;
            case WatchStreamCommand.Describe ask:
                ask.Answer.TrySetResult(_core.Describe(Current));
                return;
            case WatchStreamCommand.FlowEnded ended:
                FlowEnded(ended);
                return;
            default:
                Unhandled(command);
                return;
        }

        if (command is WatchStreamCommand.Request request)
        {
            _waiting.Enqueue(request.Accepted);
        }

        Pump();
    }

    private void Create(WatchStreamCommand.Create create)
    {
        _core.Create(create.Spec, _setup.Published());
        if (create.Spec.ProgressNotify && !Timers.IsTimerActive(WatchStreamCommand.ProgressTick.Instance))
        {
            Timers.StartPeriodicTimer(
                WatchStreamCommand.ProgressTick.Instance,
                WatchStreamCommand.ProgressTick.Instance,
                _setup.Limits.ProgressNotifyInterval * (1 + _setup.ProgressJitter));
        }
    }

    /// <summary>
    /// Executes what is due after any message: sends commands to the hub, responses to the client, reads more history, accepts the
    /// next request.
    /// </summary>
    private void Pump()
    {
        if (_demand.IsAsked(HasMore))
        {
            if (_core.QueuedResponses == 0 && _core.HasUnsynced && !_isReadingHistory)
            {
                _isReadingHistory = _core.ReadHistory(_setup.Published()) && _core.QueuedResponses == 0;
                if (_isReadingHistory)
                {
                    // Go through the dispatcher's queue, after the other streams, because Akka would handle up to 30 messages to Self in a row.
                    var self = Self;
                    Context.Dispatcher.Schedule(() => self.Tell(WatchStreamCommand.ReadHistory.Instance, ActorRefs.NoSender));
                }
            }

            var before = _core.QueuedEvents;
            if (_core.Take(BatchBytes) is { } batch)
            {
                _demand.Give(batch, before - _core.QueuedEvents, HasMore);
            }
        }

        _counts.Queued(_core.QueuedEvents);
        _counts.Watchers = _core.WatcherCount;
        foreach (var command in _core.Outbox)
        {
            _setup.Hub.Tell(command, Self);
        }

        _core.Outbox.Clear();
        while (!_core.IsFull && _waiting.TryDequeue(out var accepted))
        {
            accepted.TrySetResult();
        }
    }

    private void FlowEnded(WatchStreamCommand.FlowEnded ended)
    {
        if (ended.Error is not null)
        {
            Context.GetLogger().Debug("a watch stream ended: {0}", ended.Error.GetBaseException().Message);
        }

        Context.Stop(Self);
    }
}
