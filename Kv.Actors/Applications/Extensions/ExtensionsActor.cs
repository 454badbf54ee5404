using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Akka.Streams;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Replication;

namespace Kv.Actors.Extensions;

/// <summary>Starts the operator's actors and restarts them when they fail. It is isolated from the node: no failure here can stop the node.</summary>
/// <remarks>
/// Each extension has a dispatcher with its own thread, so a blocking extension delays only itself. Blocking is logged and reported in
/// <see cref="Metrics.ExtensionMetrics"/>. An extension that stops itself stays stopped until the node restarts.
/// </remarks>
internal sealed class ExtensionsActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(3);

    private readonly ExtensionServices _services;
    private readonly Dictionary<string, RunningExtension> _extensions;
    private readonly HashSet<IActorRef> _leadershipSubscribers = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private KvLeadership _leadership;
    private TaskCompletionSource<bool>? _stopping;

    /// <summary>Starts the extensions.</summary>
    /// <param name="services">Parts of the node, for their contexts.</param>
    /// <param name="types">The extensions; may be empty if only a host needs contexts.</param>
    public ExtensionsActor(ExtensionServices services, IReadOnlyList<ExtensionType> types)
    {
        _services = services;
        _extensions = types.ToDictionary(static type => type.Name, type => new RunningExtension(type, services), StringComparer.Ordinal);
        _leadership = LeadershipOf(services.Status.Raft);
        Receive<ExtensionsCommand.Subscribe>(Subscribe);
        Receive<ExtensionsCommand.SubscribeToLeadership>(subscribe =>
        {
            Context.Watch(subscribe.Subscriber);
            _leadershipSubscribers.Add(subscribe.Subscriber);
            subscribe.Subscriber.Tell(_leadership);
        });
        Receive<ExtensionsCommand.Failed>(failed =>
        {
            if (_extensions[failed.Name] is { Actor: { } actor } extension && (failed.Start is 0 || failed.Start == extension.Starts))
            {
                extension.Failure ??= failed.Failure;
                Context.Stop(actor);
            }
        });
        Receive<ExtensionsCommand.Retry>(retry => StartOrStop(_extensions[retry.Name]));
        Receive<ExtensionsCommand.Check>(_ => Check());
        Receive<ExtensionsCommand.Missed>(missed =>
            _log.Warning("{0} reads changes too slowly: the changes from revision {1} on were compacted before it received them", missed.Reader, missed.From));
        Receive<ExtensionsCommand.Warn>(warning => _log.Warning("{0}", warning.Text));
        Receive<ExtensionsCommand.Stop>(Stop);
        Receive<ExtensionsCommand.GiveUp>(GiveUp);
        Receive<ActorIdentity>(answer => ExtensionOf(answer.Subject ?? Self)?.Answered());
        Receive<Terminated>(Ended);
        Receive<RaftView>(Led);
        Receive<UnhandledMessage>(WarnOfIgnored);
        Receive<Error>(NoteError);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Context.System.EventStream.Subscribe(Self, typeof(RaftView));
        Led(_services.Status.Raft);
        if (_extensions.Count == 0)
        {
            return;
        }

        Context.System.EventStream.Subscribe(Self, typeof(UnhandledMessage));
        Context.System.EventStream.Subscribe(Self, typeof(Error));
        Timers.StartPeriodicTimer(ExtensionsCommand.Check.Instance, ExtensionsCommand.Check.Instance, _checkInterval);
        foreach (var extension in _extensions.Values)
        {
            StartOrStop(extension);
        }
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var extension in _extensions.Values)
        {
            extension.Context?.End();
        }

        base.PostStop();
    }

    /// <inheritdoc/>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(maxNrOfRetries: -1, withinTimeMilliseconds: -1, failure =>
    {
        if (ExtensionOf(Sender) is { } extension)
        {
            extension.Failure ??= failure;
        }
        else
        {
            _log.Error(failure, "a subscription of an extension failed: {0}", failure.Message);
        }

        return Directive.Stop;
    }, loggingEnabled: false);                                 // each failure is logged once, with its consequence

    private static KvLeadership LeadershipOf(RaftView view) => new(view.IsLeader, (long)view.Term);

    private RunningExtension? ExtensionOf(IActorRef actor) =>
        _extensions.GetValueOrDefault(actor.Path.Name) is { } extension && actor.Equals(extension.Actor) ? extension : null;

    private void Subscribe(ExtensionsCommand.Subscribe subscribe)
    {
        var (published, subscriber, range, from) = (_services.PublishedState, subscribe.Subscriber, subscribe.Range, subscribe.From);
        Context.ActorOf(ActorProps.Of(() => new SubscriptionActor(published, subscriber, range, from)));
    }

    private void Led(RaftView view)
    {
        var leadership = LeadershipOf(view);
        if (leadership == _leadership)
        {
            return;
        }

        var hasChanged = leadership.IsLeader != _leadership.IsLeader;
        _leadership = leadership;
        if (!hasChanged && !leadership.IsLeader)
        {
            return;                                            // the election did not affect this member
        }

        foreach (var subscriber in _leadershipSubscribers)
        {
            subscriber.Tell(leadership);
        }

        foreach (var extension in _extensions.Values)
        {
            StartOrStop(extension);
        }
    }

    /// <summary>Starts or stops an extension as required, unless that is already in progress.</summary>
    private void StartOrStop(RunningExtension extension)
    {
        var shouldRun = !extension.IsDone && _stopping is null && (_leadership.IsLeader || !extension.Type.RunsOnLeader);
        if (extension.Actor is { } actor)
        {
            if (!shouldRun)
            {
                extension.IsStopping = true;
                Context.Stop(actor);
            }
        }
        else if (shouldRun && !Timers.IsTimerActive(extension.Type.Name))
        {
            Start(extension);
        }
    }

    private void Start(RunningExtension extension)
    {
        var (type, self, start) = (extension.Type, Self, extension.Starts + 1);
        var streams = new Lazy<ActorMaterializer>(ExtensionDispatcher.Materializer(Context, type.Name));
        var context = new KvContext(
            _services, self, $"extension {type.Name}", extension.Requests, streams,
            failure => self.Tell(new ExtensionsCommand.Failed(type.Name, start, failure), ActorRefs.NoSender));
        var props = Props.Create(type.Actor, type.TakesContext ? [context] : []).WithDispatcher(ExtensionDispatcher.IdOf(type.Name));
        extension.Started(Context.ActorOf(props, type.Name), context, MonotonicTime.Now(_services.Clock));
        Context.Watch(extension.Actor);
        _log.Info("started extension {0}", type.Name);
    }

    private void Ended(Terminated ended)
    {
        _leadershipSubscribers.Remove(ended.ActorRef);
        if (ExtensionOf(ended.ActorRef) is not { } extension)
        {
            return;
        }

        var name = extension.Type.Name;
        var logged = extension.IsStopping ? null : extension.LoggedFailure;
        if ((extension.Failure ?? logged) is { } failure)
        {
            var cause = failure is ActorInitializationException ? failure.GetBaseException() : failure;
            var pause = extension.Failed(MonotonicTime.Now(_services.Clock), cause.Message);
            Timers.StartSingleTimer(name, new ExtensionsCommand.Retry(name), pause);
            var advice = cause is TypeLoadException or MissingMemberException ? " Build it against this version of the service." : "";
            _log.Error(failure, "extension {0} failed, and starts again in {1} s: {2}{3}", name, pause.TotalSeconds, cause.Message, advice);
        }
        else if (!extension.IsStopping)
        {
            extension.IsDone = true;
            _log.Info("extension {0} stopped itself and will not be restarted", name);
        }

        extension.Ended();
        StartOrStop(extension);
        EndStop();
    }

    private void Stop(ExtensionsCommand.Stop stop)
    {
        _stopping = stop.Done;
        foreach (var extension in _extensions.Values)
        {
            StartOrStop(extension);
        }

        Timers.StartSingleTimer(nameof(GiveUp), new ExtensionsCommand.GiveUp(stop.IsLast), _stopTimeout);
        EndStop();
    }

    private void EndStop()
    {
        if (_stopping is not null && _extensions.Values.All(static extension => extension.Actor is null))
        {
            _stopping.TrySetResult(true);
        }
    }

    private void GiveUp(ExtensionsCommand.GiveUp giveUp)
    {
        foreach (var extension in _extensions.Values.Where(extension => giveUp.IsLast && extension.Actor is not null))
        {
            _log.Warning("extension {0} does not stop and is abandoned", extension.Type.Name);
        }

        _stopping?.TrySetResult(false);
    }

    /// <summary>Checks for extensions that keep failing, are stuck, block their thread, flood the log with writes, or use too much memory.</summary>
    private void Check()
    {
        var running = _extensions.Values.Where(static extension => extension.Actor is not null).ToList();
        CheckThreads(running);
        PublishProblems();
        foreach (var extension in running)
        {
            if (extension.Requests.TakeWarning() is { } refused)
            {
                _log.Warning(
                    "extension {0} has reached the limit of {1} writes in flight: {2} more were refused",
                    extension.Type.Name, extension.Requests.Limit, refused);
            }
        }

        if (_services.Memory.Check(running.Select(static extension => (extension, extension.AllocatedSinceStart))) is { Actor: { } actor } largestAllocator)
        {
            largestAllocator.Failure ??= new InsufficientMemoryException(
                $"the process is low on memory, and this extension has allocated the most: {largestAllocator.AllocatedSinceStart >> 20} MiB since it started");
            Context.Stop(actor);
        }
    }

    /// <summary>Queues a probe on each extension's thread. A probe that stays pending means that the thread is blocked.</summary>
    private void CheckThreads(List<RunningExtension> running)
    {
        var now = MonotonicTime.Now(_services.Clock);
        foreach (var extension in running)
        {
            if (extension.Thread.Check(now) is { } blocked)
            {
                _log.Warning("extension {0} has blocked its thread for {1} s", extension.Type.Name, (long)blocked.TotalSeconds);
            }

            if (extension.Thread.TryAsk(now) is { } answer)
            {
                Context.System.Dispatchers.Lookup(ExtensionDispatcher.IdOf(extension.Type.Name)).Schedule(answer);
            }
        }
    }

    private void PublishProblems()
    {
        var now = MonotonicTime.Now(_services.Clock);
        _services.Problems = [.. _extensions.Values.Select(extension => extension.FindProblem(now)).OfType<ExtensionProblem>()];
        foreach (var extension in _extensions.Values)
        {
            extension.Ask(now, Self);
        }
    }

    private void NoteError(Error logged)
    {
        if (logged.Cause is not null && typeof(Eventsourced).IsAssignableFrom(logged.LogClass)
            && _extensions.GetValueOrDefault(logged.LogClass.Name) is { } extension && extension.Type.Actor == logged.LogClass)
        {
            extension.LoggedFailure = logged.Cause;
        }
    }

    private void WarnOfIgnored(UnhandledMessage ignored)
    {
        if (ignored.Message is KvUpdate && ExtensionOf(ignored.Recipient) is { } extension)
        {
            _log.Warning("extension {0} has no handler for {1}, so these messages are dropped", extension.Type.Name, ignored.Message.GetType().Name);
        }
    }
}
