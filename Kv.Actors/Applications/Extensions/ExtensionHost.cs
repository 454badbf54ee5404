using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Akka.Streams;
using Kv.Actors.Admission;
using Kv.Actors.Apply;
using Kv.Actors.Consumers;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.Settings;

namespace Kv.Actors.Extensions;

/// <summary>Provides extensions with their services, and starts them when the member is published.</summary>
internal sealed class ExtensionHost : NodeFeature
{
    private readonly NodeSetup _setup;
    private readonly RequestGate _gate;
    private readonly LinearizableReader _reads;
    private readonly Lazy<IActorRef> _actor;
    private readonly bool _areInCluster;
    private volatile IActorRef? _inCluster;
    private readonly Lazy<KvContext> _context;

    /// <summary>Starts nothing yet.</summary>
    /// <param name="areInCluster">Whether the extensions run in the member's actor system in the Akka cluster, instead of the node's own.</param>
    public ExtensionHost(RunningCore node, RequestGate gate, IReadOnlyList<ExtensionType> extensions, bool areInCluster)
    {
        var (system, actors, setup, reads, leases) = (node.System, node.TopLevel, node.Setup, node.Reads, node.Leases);
        (_setup, _gate, _reads, Types) = (setup, gate, reads, extensions);
        var services = new ExtensionServices(
            setup.Member.PublishedState, setup.Member.Status, setup.Shared.Clock, setup.Shared.Executor, setup.Shared.Metrics.Extensions)
        {
            MaxRequests = setup.Settings.MaxExtensionWrites,
            Refusals = setup.Refusals,
            Memory = MemoryGuard.OfProcess(),
            Read = reads.LinearizableAsync,
            Commit = CommitAsync,
            Grant = (requester, ttl) => ProposeAsync<LeaseGrantResponse>(
                requester, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = leases.NextId().Value, TTL = ttl } }),
            KeepAlive = leases.KeepAliveAsync,
            Peers = setup.Member.Connected,
            Audience = setup.Member.Audience,
            Revoke = lease => ProposeAsync<LeaseRevokeResponse>(
                Requester.Member, new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } }),
        };
        Services = services;
        _areInCluster = areInCluster;
        var types = _areInCluster ? [] : Types;
        _actor = new(() =>
        {
            setup.Member.Audience.Join();                      // extensions may wait for changes without subscribing
            return actors.Start(ActorProps.Of(() => new ExtensionsActor(services, types)), "extensions");
        });
        _context = new(() => CreateHostContext(system));
    }

    /// <summary>The operator's actors.</summary>
    public IReadOnlyList<ExtensionType> Types { get; }

    /// <summary>The services that extensions use.</summary>
    public ExtensionServices Services { get; }

    /// <summary>The context of the application that hosts the node.</summary>
    public KvContext Context => _context.Value;

    /// <summary>Starts the extensions, if there are any. Repeating it changes nothing.</summary>
    public override void AfterPublish()
    {
        if (Types.Count > 0 && !_areInCluster)
        {
            _ = _actor.Value;
        }
    }

    /// <summary>Starts the extensions in the member's actor system in the Akka cluster, with which they end.</summary>
    public void StartIn(ActorSystem cluster)
    {
        if (Types.Count > 0)
        {
            if (_inCluster is null)
            {
                _setup.Member.Audience.Join();
            }

            var (services, types) = (Services, Types);
            _inCluster = cluster.ActorOf(ActorProps.Of(() => new ExtensionsActor(services, types)), "extensions");
        }
    }

    /// <summary>The extensions' supervisor; null while there is none.</summary>
    public IActorRef? Supervisor => _actor.IsValueCreated ? _actor.Value : null;

    /// <summary>Stops the extensions, and waits for some seconds until they have ended.</summary>
    /// <param name="isLast">Whether an extension that has not stopped is abandoned, with a warning.</param>
    /// <returns>Whether all have ended.</returns>
    public Task<bool> StopExtensionsAsync(bool isLast)
    {
        if (Types.Count == 0 || Supervisor is not { } supervisor)
        {
            return Task.FromResult(true);
        }

        var done = _setup.Shared.Executor.Promise<bool>();
        supervisor.Tell(new ExtensionsCommand.Stop(done, isLast), ActorRefs.NoSender);
        return done.Task;
    }

    /// <summary>Restarts the extension that an unhandled exception comes from, for example on its own thread or in an <c>async void</c> method.</summary>
    /// <returns>Whether the exception came from an extension, so that the process can continue.</returns>
    public bool TakeUnhandled(Exception failure) => RuntimeBuild.LoadsCode && StopCulprit(failure);

    private KvContext CreateHostContext(ActorSystem system)
    {
        var log = Logging.GetLogger(system, nameof(KvContext));
        var materializer = new Lazy<ActorMaterializer>(() => system.Materializer());
        var context = new KvContext(Services, _actor.Value, "the host", new RequestLimiter(int.MaxValue), materializer, Log);
        _ = system.WhenTerminated.ContinueWith(_ => context.End(), TaskScheduler.Default);
        return context;

        void Log(Exception failure) => log.Error(failure, failure is ConsumerException ? "{0}" : "a stream of changes failed: {0}", failure.Message);
    }

    [RequiresUnreferencedCode("It looks for the extension's methods in the stack trace.")]
    private bool StopCulprit(Exception failure)
    {
        var classes = new System.Diagnostics.StackTrace(failure).GetFrames().Select(static frame => frame.GetMethod()?.DeclaringType).OfType<Type>().ToList();
        var culprit = Types.FirstOrDefault(extension => classes.Exists(type => IsPartOf(type, extension.Actor)))
            ?? Types.FirstOrDefault(extension => classes.Exists(type => type.Assembly == extension.Actor.Assembly));
        if (culprit is null)
        {
            return false;
        }

        (_inCluster ?? _actor.Value).Tell(new ExtensionsCommand.Failed(culprit.Name, 0, failure), ActorRefs.NoSender);
        return true;

        // The compiler puts the code of async methods and lambdas into nested classes.
        static bool IsPartOf(Type? type, Type actor) => type is not null && (type == actor || IsPartOf(type.DeclaringType, actor));
    }

    private async Task<Outcome<TxnResponse>> CommitAsync(Requester requester, TxnRequest txn)
    {
        var error = RequestValidation.CheckTxn(txn, int.MaxValue);    // the limit of operations is for clients
        if (error != KvError.None)
        {
            return error;
        }

        if (!RequestValidation.IsReadOnly(txn))
        {
            return await ProposeAsync<TxnResponse>(requester, new InternalRaftRequest { Txn = txn }).ConfigureAwait(false);
        }

        var root = await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        if (root.Ok && TxnResponseLimit.IsTooMuch(root.Value.Kv, txn, _setup.Settings.Memory.InProcessResponseBytes))
        {
            return KvError.AnswerTooLarge;
        }

        return root.Ok ? KvApplier.ReadTxn(root.Value.Kv, txn) : root.Error;
    }

    private Task<Outcome<TResponse>> ProposeAsync<TResponse>(Requester requester, InternalRaftRequest request)
        where TResponse : class => _gate.WriteAsync<TResponse>(new Write(request, requester, Caller: null));
}
