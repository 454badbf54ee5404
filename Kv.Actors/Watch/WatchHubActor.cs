using Akka.Actor;
using Akka.Dispatch;
using Akka.Streams;
using Kv.Actors.Auth;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Persistence.Threading;

namespace Kv.Actors.Watch;

/// <summary>Matches each batch of changes to the watchers of all streams and sends the events to the streams, which are its children.</summary>
/// <remarks>Accepts <see cref="WatchHubCommand"/> and <see cref="Open"/>. A stream that fails is stopped, without affecting others.</remarks>
internal sealed class WatchHubActor : HandlerActor
{
    private readonly WatchHub<IActorRef> _hub;
    private readonly WatchLimits _limits;
    private readonly WatchKeyMemory _keys;
    private readonly Func<IWatchHistory> _published;
    private readonly NodeMetrics? _metrics;
    private readonly BackgroundExecutor _executor;
    private readonly WatchEventCounters _counters = new();
    private readonly ChangeAudience? _audience;
    private readonly string _dispatcher;
    private readonly IMaterializer _flows;
    private AuthState _access;
    private long _skippedTo;
    private ulong _opened;
    private long _streams;
    private bool _isClosed;

    /// <summary>Creates the hub at a root.</summary>
    /// <param name="limits">Bounds of every stream; validated.</param>
    /// <param name="first">The initial root; changes up to it are not pushed.</param>
    /// <param name="published">The root last published, from any thread.</param>
    /// <param name="metrics">Gets the numbers of watchers and events; null for none.</param>
    /// <param name="executor">Creates the promises that clients wait for.</param>
    /// <param name="dispatcher">Runs the streams.</param>
    /// <param name="audience">Counts the streams; may be null.</param>
    public WatchHubActor(
        WatchLimits limits, IWatchHistory first, Func<IWatchHistory> published, NodeMetrics? metrics,
        BackgroundExecutor executor, string dispatcher, ChangeAudience? audience)
    {
        ArgumentNullException.ThrowIfNull(published);
        ArgumentNullException.ThrowIfNull(first);
        _access = first.Auth;
        _limits = limits;
        _keys = new WatchKeyMemory(limits.LongKeyBytes);
        _published = published;
        _metrics = metrics;
        _executor = executor;
        _dispatcher = dispatcher;
        _audience = audience;

        // The flows' supervisor does not run on their dispatcher, because the first flow may block that dispatcher until the supervisor has started.
        _flows = Context.System.Materializer(ActorMaterializerSettings.Create(Context.System));
        _metrics?.Events.From(() => _counters.Sent);
        _metrics?.PendingEvents.From(() => _counters.Pending);
        var self = Self;
        _hub = new WatchHub<IActorRef>(limits, first, (stream, command) => stream.Tell(command, self));

        Receive<WatchHubCommand.Applied>(applied =>
        {
            TellAccess(applied.Root);
            _hub.Applied(applied.Root, applied.Changes);
        });
        Receive<WatchHubCommand.Join>(join => Counted(() => _hub.Join(Sender, join.Cursors)));
        Receive<WatchHubCommand.Leave>(leave => Counted(() => _hub.Leave(leave.Cursors)));
        Receive<WatchHubCommand.Remove>(remove => Counted(() => _hub.Remove(remove.Cursor)));
        Receive<WatchHubCommand.AskProgress>(ask => _hub.AskProgress(Sender, ask));
        Receive<WatchHubCommand.Replaced>(replaced => Counted(() =>
        {
            _isClosed = replaced.StaysClosed;
            TellAccess(replaced.Root);
            _hub.Replaced(replaced.Root);
        }));
        Receive<WatchHubCommand.Closed>(_ =>
        {
            _isClosed = true;
            foreach (var stream in Context.GetChildren())
            {
                Context.Stop(stream);
            }
        });
        Receive<Open>(OpenStream);
        Receive<Terminated>(ended => Counted(() =>
        {
            _streams--;
            _audience?.Leave();
            _hub.RemoveStream(ended.ActorRef);
        }));
    }

    /// <summary>Creates the actor's <c>Props</c>.</summary>
    /// <param name="limits">Bounds of every stream; validated.</param>
    /// <param name="published">Returns the root last published; callable from any thread. The store must notify the hub of every root that it publishes
    /// after this call.</param>
    /// <param name="metrics">Gets the numbers of watchers and events; null for none.</param>
    /// <param name="executor">Creates the promises that clients wait for; null is <see cref="BackgroundExecutor.Threads"/>.</param>
    /// <param name="dispatcher">Id of the dispatcher that runs the streams and writes to their clients.</param>
    /// <param name="audience">Counts the streams; may be null.</param>
    public static Props Props(
        WatchLimits limits, Func<IWatchHistory> published, NodeMetrics? metrics = null,
        BackgroundExecutor? executor = null, string dispatcher = Dispatchers.DefaultDispatcherId,
        ChangeAudience? audience = null)
    {
        ArgumentNullException.ThrowIfNull(published);
        var promises = executor ?? BackgroundExecutor.Threads;
        IWatchHistory? first = published();                // read it now: by the time the actor runs, the store may have published more

        // The Props live as long as the actor. They must not keep the first root, whose history grows and would keep deleted segments open.
        return ActorProps.Of(() => new WatchHubActor(
            limits, Interlocked.Exchange(ref first, null) ?? published(), published, metrics, promises, dispatcher, audience));
    }

    /// <summary>Opens a stream for a client.</summary>
    /// <param name="write">See <see cref="WatchStreamSetup.Write"/>.</param>
    /// <param name="executor">Creates the promise; null is <see cref="BackgroundExecutor.Threads"/>.</param>
    /// <param name="client">See <see cref="WatchStreamSetup.Client"/>.</param>
    public static Task<WatchStream> OpenAsync(
        IActorRef hub, Func<WatchResponseBatch, Task> write, BackgroundExecutor? executor = null, ClientAccount? client = null)
    {
        var opened = (executor ?? BackgroundExecutor.Threads).Promise<WatchStream>();
        hub.Tell(new Open(write, opened, client), ActorRefs.NoSender);
        return opened.Task;
    }

    /// <inheritdoc/>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Stop);

    /// <summary>Makes streams check their watchers before they get later events, if permissions have changed or revisions were skipped.</summary>
    private void TellAccess(IWatchHistory root)
    {
        if (root.Auth == _access && root.Skipped.End <= _skippedTo)
        {
            return;
        }

        (_access, _skippedTo) = (root.Auth, root.Skipped.End);
        foreach (var stream in Context.GetChildren())
        {
            stream.Tell(WatchStreamCommand.AccessChanged.Instance, Self);
        }
    }

    /// <summary>Runs an action, then updates the metrics that count watchers, slow watchers and streams.</summary>
    private void Counted(Action change)
    {
        change();
        if (_metrics is not null)
        {
            _metrics.Watchers.Set(_hub.WatcherCount);
            _metrics.SlowWatchers.Set(_hub.WatcherCount - _hub.SyncedCount);
            _metrics.WatchStreams.Set(_streams);
        }
    }

    private void OpenStream(Open open)
    {
        var ended = _executor.Promise();
        var jitter = _opened % 101 / 1000.0;               // spread over 0 to 10 %, without random numbers
        var counts = _counters.Open();
        var setup = new WatchStreamSetup(_limits, Self, _published, open.Write, ended, jitter, _counters, counts, _keys, _flows, open.Client);
        var stream = Context.ActorOf(WatchStreamActor.Props(setup).WithDispatcher(_dispatcher), $"s{_opened++}");
        Context.Watch(stream);
        Counted(() => _streams++);
        _audience?.Join();
        open.Opened.TrySetResult(new WatchStream(new ActorMailbox(stream).Tell, ended.Task, counts, _executor));
        if (_isClosed)
        {
            Context.Stop(stream);
        }
    }

    /// <summary>From the gateway: open a stream.</summary>
    /// <param name="Write">See <see cref="WatchStreamSetup.Write"/>.</param>
    /// <param name="Opened">Completes with the opened stream.</param>
    /// <param name="Client">See <see cref="WatchStreamSetup.Client"/>.</param>
    public sealed record Open(Func<WatchResponseBatch, Task> Write, TaskCompletionSource<WatchStream> Opened, ClientAccount? Client = null);

    private sealed class ActorMailbox(IActorRef stream)
    {
        public void Tell(WatchStreamCommand? command)
        {
            if (command is null)
            {
                stream.Tell(PoisonPill.Instance, ActorRefs.NoSender);
            }
            else
            {
                stream.Tell(command, ActorRefs.NoSender);
            }
        }
    }
}
