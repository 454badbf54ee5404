using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Util;
using Kv.Actors.Admission;
using Kv.Actors.Consumers;
using Kv.Actors.Dispatch;
using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>Access to the service for an actor inside it: reads, transactions, leases, changes and leadership. Thread-safe.</summary>
/// <remarks>
/// An extension receives one in its constructor. When the extension's actor ends, its leases are revoked, and its consumers, subscriptions and sources end.
/// Permissions are not checked, because extensions are the operator's own code.
/// </remarks>
/// <example><code>
/// class Greeter : ReceiveActor
/// {
///     public Greeter(KvContext kv)
///     {
///         ReceiveAsync&lt;KvChanges>(async changes =>
///         {
///             if (kv.IsLeader)
///             {
///                 var names = (await kv.ReadAsync()).Count(KeyRange.Prefix("names/"));
///                 await kv.CommitAsync(new KvTxn().Put("greeting", $"hello, all {names}, at {kv.Clock.GetUtcNow():t}"));
///             }
///         });
///         kv.Subscribe(Self, KeyRange.Prefix("names/"));
///     }
/// }
/// </code></example>
public sealed class KvContext
{
    private readonly ExtensionServices _services;
    private readonly IActorRef _extensions;
    private readonly string _name;
    private readonly RequestLimiter _requests;
    private readonly Action<Exception> _fail;
    private readonly Lazy<ActorMaterializer> _materializer;
    private readonly CancellationTokenSource _ended = new();

    /// <summary>Creates the context of one actor.</summary>
    /// <param name="services">Parts of the node.</param>
    /// <param name="extensions">The <see cref="ExtensionsActor"/>.</param>
    /// <param name="name">The actor's name in log lines.</param>
    /// <param name="requests">Limits its writes.</param>
    /// <param name="materializer">Runs its streams; shut down when the context ends.</param>
    /// <param name="fail">Called when one of its streams or consumers has failed.</param>
    internal KvContext(
        ExtensionServices services, IActorRef extensions, string name, RequestLimiter requests, Lazy<ActorMaterializer> materializer, Action<Exception> fail)
    {
        (_services, _extensions, _name, _requests, _materializer, _fail) = (services, extensions, name, requests, materializer, fail);
        Consumers = new ExtensionConsumers(services, fail, _ended.Token);
    }

    /// <summary>The newest state on this member, which may be slightly behind the leader's. Reading it costs nothing.</summary>
    public KvState State => new(_services.PublishedState.Current.Kv);

    /// <summary>Whether this member is the leader, as far as it knows.</summary>
    public bool IsLeader => _services.Status.Raft.IsLeader;

    /// <summary>The clock of the node; tests control it.</summary>
    public TimeProvider Clock => _services.Clock;

    /// <summary>Runs streams on the extension's own thread, so that a blocking stream does not delay anything else.</summary>
    public IMaterializer Materializer => _materializer.Value;

    internal ExtensionConsumers Consumers { get; }

    private Requester Requester => Requester.InProcess(RequesterKind.Extension, _name);

    /// <summary>Reads a state that includes every write acknowledged before the call, by any member.</summary>
    /// <exception cref="KvException">There is no leader, or it did not answer in time.</exception>
    public Task<KvState> ReadAsync(CancellationToken cancel = default) => _services.Executor.Detach(ReadStateAsync(cancel));

    /// <summary>Commits a transaction and returns when this member has applied it.</summary>
    /// <exception cref="KvException">It was refused, or its outcome is unknown; see <see cref="KvException.IsOutcomeUnknown"/>.</exception>
    public Task<KvTxnResult> CommitAsync(KvTxn txn) => _services.Executor.Detach(CommitTxnAsync(txn));

    /// <summary>Creates a lease and keeps it alive until you dispose of it or the extension ends.</summary>
    /// <param name="ttl">Time until its keys are deleted if this member crashes; whole seconds, at least 2.</param>
    /// <exception cref="KvException">It was not granted.</exception>
    public Task<KvLease> HoldLeaseAsync(TimeSpan ttl) => _services.Executor.Detach(GrantAsync(ttl));

    /// <summary>Starts a consumer, which passes each change of a range to a handler, in order, and stores its position.</summary>
    /// <remarks>
    /// Of all instances with one name, on any member or client, one is active. The handler runs on the extension's thread. Its writes through the
    /// <see cref="KvConsumerContext"/> happen exactly once, and its other effects at least once. If it throws, or if the consumer has missed changes, the
    /// extension fails and is restarted.
    /// </remarks>
    /// <param name="name">Identifies the position. It has at most 128 bytes, and no slash.</param>
    /// <param name="range">The keys, such as <c>KeyRange.Prefix("config/")</c>.</param>
    /// <param name="handler">Gets one change at a time.</param>
    /// <param name="options">Whether the consumer gets listings.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the range has no key.</exception>
    /// <example><code>
    /// kv.Consume("audit", KeyRange.Prefix("config/"), (change, context) => context.Put($"audit/{change.Revision}/{change.Key}", $"{change.Kind}"));
    /// </code></example>
    public void Consume(string name, KeyRange range, Func<KvConsumerChange, KvConsumerContext, Task> handler, KvConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (range.Key is not { Length: > 0 } || range.IsEmpty)
        {
            throw new ArgumentException("The range has no key.", nameof(range));
        }

        var consumed = new ConsumedRange([.. range.Key], [.. range.End ?? []]);
        var definition = new ConsumerDefinition(new ConsumerKeys(name), consumed, new MemberConsumerStore(this, _services), Warn)
        {
            IncludeExisting = options?.IncludeExisting ?? false,
            ListAfterGap = options?.ListAfterGap ?? false,
        };
        if (!RunsOnLeaderGuard.IsCallerRefused)                // the consumer would outlive the actor
        {
            Consumers.Start(definition, handler, Materializer.ExecutionContext);
        }

        void Warn(string text) => _extensions.Tell(new ExtensionsCommand.Warn(text), ActorRefs.NoSender);
    }

    /// <inheritdoc cref="Consume(string, KeyRange, Func{KvConsumerChange, KvConsumerContext, Task}, KvConsumerOptions?)"/>
    public void Consume(string name, KeyRange range, Action<KvConsumerChange, KvConsumerContext> handler, KvConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(handler);
        Consume(name, range, HandleAsync, options);

        Task HandleAsync(KvConsumerChange change, KvConsumerContext context)
        {
            handler(change, context);
            return Task.CompletedTask;
        }
    }

    /// <summary>
    /// Sends an actor the changes of a range as <see cref="KvChanges"/>, one at a time, each when the handler of the previous one is done.
    /// <see cref="KvCompacted"/> reports missing changes.
    /// </summary>
    /// <param name="subscriber">The actor, usually <c>Self</c>. The subscription ends with it.</param>
    /// <param name="range">The keys, such as <c>KeyRange.Prefix("config/")</c>.</param>
    /// <param name="from">The first revision to report; 0 for the next one.</param>
    public void Subscribe(IActorRef subscriber, KeyRange range, long from = 0) =>
        _extensions.Tell(new ExtensionsCommand.Subscribe(subscriber, range, FirstOf(from)), ActorRefs.NoSender);

    /// <summary>Sends an actor a <see cref="KvLeadership"/> message at once and at each change.</summary>
    public void SubscribeToLeadership(IActorRef subscriber) =>
        _extensions.Tell(new ExtensionsCommand.SubscribeToLeadership(subscriber), ActorRefs.NoSender);

    /// <summary>The changes of a range as a stream, with the same elements as <see cref="Subscribe"/>. It reads on demand and buffers nothing.</summary>
    /// <remarks>Run it with <see cref="Materializer"/>. If a later stage fails, the extension fails too and is restarted.</remarks>
    /// <param name="range">The keys.</param>
    /// <param name="from">The first revision to report; 0 for the next one.</param>
    /// <example><code>
    /// await kv.Changes(KeyRange.Prefix("config/"), from: 1).Take(10).RunForeach(update => Console.WriteLine(update), kv.Materializer);
    /// </code></example>
    public Source<KvUpdate, NotUsed> Changes(KeyRange range, long from = 0)
    {
        if (RunsOnLeaderGuard.IsCallerRefused)
        {
            return Source.Empty<KvUpdate>();                   // the stream would outlive the actor
        }

        var first = FirstOf(from);
        return Source.UnfoldAsync(first, next => ReadOnAsync(range, next, next > first)).Via(new FailureReport<KvUpdate>(_fail));
    }

    /// <summary>Ends all leases, subscriptions and sources of this context.</summary>
    internal void End()
    {
        _ended.Cancel();
        if (_materializer.IsValueCreated)
        {
            _materializer.Value.Shutdown();
        }
    }

    private static T Unwrap<T>(Outcome<T> outcome)
        where T : class => outcome.Ok ? outcome.Value : throw new KvException(outcome.Error);

    private async Task<KvState> ReadStateAsync(CancellationToken cancel) => new(Unwrap(await _services.Read(cancel).ConfigureAwait(false)).Kv);

    private async Task<KvTxnResult> CommitTxnAsync(KvTxn txn)
    {
        ArgumentNullException.ThrowIfNull(txn);
        var done = await WriteAsync(() => _services.Commit(Requester, txn.Request.Clone())).ConfigureAwait(false);
        return new KvTxnResult(done.Succeeded, done.Header.Revision);
    }

    private async Task<KvLease> GrantAsync(TimeSpan ttl)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(ttl, TimeSpan.FromSeconds(2));
        var asked = MonotonicTime.Now(_services.Clock);
        var granted = await WriteAsync(() => _services.Grant(Requester, (long)ttl.TotalSeconds)).ConfigureAwait(false);
        return new KvLease(_services, new LeaseId(granted.ID), TimeSpan.FromSeconds(granted.TTL), asked, _ended.Token);
    }

    /// <summary>Proposes a request to the log, unless too many are in progress.</summary>
    private async Task<T> WriteAsync<T>(Func<Task<Outcome<T>>> request)
        where T : class
    {
        if (!_requests.TryBegin())
        {
            _services.Refusals.Count(Refusal.ExtensionWrites.Limit);
            throw new KvException(Refusal.ExtensionWrites.Error);
        }

        try
        {
            return Unwrap(await request().ConfigureAwait(false));
        }
        finally
        {
            _requests.End();
        }
    }

    private long FirstOf(long from) => from > 0 ? from : _services.PublishedState.Current.Kv.CurrentRevision + 1;

    private async Task<Option<(long, KvUpdate)>> ReadOnAsync(KeyRange range, long next, bool hasRead)
    {
        while (!_ended.IsCancellationRequested)
        {
            var root = _services.PublishedState.Current;
            (var found, next) = ChangeReader.Read(root.Kv, range, next);
            if (found is not null)
            {
                if (hasRead && found is KvCompacted gap)
                {
                    _extensions.Tell(new ExtensionsCommand.Missed(_name, gap.From), ActorRefs.NoSender);
                }

                return (next, found);
            }

            if (next > root.Kv.CurrentRevision)
            {
                try
                {
                    await _services.PublishedState.WaitForAsync(root.AppliedIndex + 1).AsTask().WaitAsync(_ended.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException)
                {
                    break;
                }
            }
        }

        return Option<(long, KvUpdate)>.None;
    }
}
