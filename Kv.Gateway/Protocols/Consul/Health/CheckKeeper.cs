using System.Threading.Channels;
using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul.Health;

/// <summary>Looks after the nodes and services that are this member's share (<see cref="CheckOwners"/>): calls their checks, removes services that stay critical, and tells Kv.Client's discovery who may be called.</summary>
/// <remarks><code>
///  changes of consul/…  ──► inbox ──► one loop ──► CheckSchedule ──► calls, bounded ──► inbox
///                                        └──► writes, bounded, and only of what has changed
/// </code></remarks>
internal sealed class CheckKeeper : IAsyncDisposable
{
    private const int MaxWrites = 32;

    /// <summary>Pause before a record is looked at again whose change the store did not take.</summary>
    private static readonly TimeSpan _retry = TimeSpan.FromSeconds(1);

    private readonly ConsulStore _store;
    private readonly CheckCaller _caller;
    private readonly CheckSchedule _schedule;
    private readonly Func<string, string?, Task> _turnedCritical;
    private readonly ILogger _log;
    private readonly Channel<Message> _inbox = Channel.CreateUnbounded<Message>(new UnboundedChannelOptions { SingleReader = true });
    private readonly Dictionary<string, Kept> _kept = new(StringComparer.Ordinal);
    private readonly PriorityQueue<string, MonotonicTime> _removals = new(), _again = new();
    private readonly SemaphoreSlim _writes = new(MaxWrites);
    private readonly CancellationTokenSource _stopping;
    private readonly ITimer _timer;
    private CheckOwners _owners = new([]);
    private Task _running = Task.CompletedTask;
    private IDisposable? _listening;

    /// <param name="store">Reads and writes.</param>
    /// <param name="caller">Calls the checks' targets.</param>
    /// <param name="turnedCritical">Is told the node and id of each check that is critical or gone, and each node that is gone, for the sessions that depend on them.</param>
    /// <param name="log">For what goes wrong.</param>
    public CheckKeeper(ConsulStore store, CheckCaller caller, Func<string, string?, Task> turnedCritical, ILogger log)
    {
        (_store, _caller, _turnedCritical, _log) = (store, caller, turnedCritical, log);
        _schedule = new CheckSchedule(store.Settings.MaxCheckCalls, new Prng((ulong)store.Clock.GetTimestamp()));
        _stopping = CancellationTokenSource.CreateLinkedTokenSource(store.Stopping);
        _timer = store.Clock.CreateTimer(_ => _inbox.Writer.TryWrite(Message.Tick), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private MonotonicTime Now => MonotonicTime.Now(_store.Clock);

    private ServiceCatalog Catalog => new(_store.Node.PublishedState.Current.Kv);

    /// <summary>Begins. Called once, when the member is registered.</summary>
    public void Start()
    {
        _listening = _store.Feed.Listen([KeyRange.Prefix(CatalogKeys.Nodes), KeyRange.Prefix(CatalogKeys.Services), KeyRange.Prefix(CatalogKeys.States)], Heard);
        _running = RunAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _listening?.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        _inbox.Writer.TryComplete();
        await _running.ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
    }

    private void Heard(StoreRoot root, KeyVersion? change) => _inbox.Writer.TryWrite(change is null ? Message.All : new Message.Changed(CatalogKeys.Text(change.Key)));

    private async Task RunAsync()
    {
        while (await _inbox.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            try
            {
                TakeMessages();
                GoOn();
            }
            catch (Exception failed) when (failed is not OutOfMemoryException)
            {
                _log.ChecksFailed(failed);               // one record must not end the care for the others
            }
        }
    }

    private void TakeMessages()
    {
        var (changed, nodes, isAll) = (new HashSet<string>(StringComparer.Ordinal), new HashSet<string>(StringComparer.Ordinal), false);
        while (_inbox.Reader.TryRead(out var message))
        {
            switch (message)
            {
                case Message.Changed(var key):
                    var record = CatalogKeys.RecordOf(key);
                    changed.Add(record);
                    if (record.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal))
                    {
                        nodes.Add(record);
                    }

                    break;
                case Message.Again(var key):
                    _again.Enqueue(key, Now.Plus(_retry));
                    break;
                case Message.Finished finished:
                    Finish(finished);
                    break;
                default:
                    isAll |= message == Message.All;
                    break;
            }
        }

        var catalog = Catalog;
        if (isAll || nodes.Count > 0)
        {
            var owners = CheckOwners.Of(catalog);
            isAll |= !owners.IsSame(_owners);
            _owners = owners;
        }

        if (isAll)
        {
            LookAtAll(catalog);
            return;
        }

        foreach (var node in nodes)
        {
            changed.UnionWith(catalog.OfNode(CatalogKeys.NodeIn(node)).Select(static entry => entry.Key));       // its state counts for them too
        }

        foreach (var key in changed)
        {
            LookAt(catalog, key, catalog.At(key));
        }
    }

    private void LookAtAll(ServiceCatalog catalog)
    {
        var all = catalog.Nodes().Concat<CheckedEntry>(catalog.Services()).Where(static entry => entry.Node != ServiceCatalog.PlainNode).ToDictionary(static entry => entry.Key);
        foreach (var gone in _kept.Keys.Where(key => !all.ContainsKey(key)).ToList())
        {
            Forget(gone, isGone: true);
        }

        foreach (var entry in all.Values)
        {
            LookAt(catalog, entry.Key, entry);
        }
    }

    /// <summary>Takes care of a record if it is this member's, and forgets it if not.</summary>
    private void LookAt(ServiceCatalog catalog, string key, CheckedEntry? entry)
    {
        if (entry is null || _owners.OwnerOf(entry) != _store.Node.Settings.Name)
        {
            Forget(key, isGone: entry is null);
            return;
        }

        if (!_kept.TryGetValue(key, out var kept))
        {
            _kept.Add(key, kept = new Kept(entry.Node));
        }

        foreach (var gone in kept.Checks.Where(id => !entry.Checks.Any(check => check.Definition.Id == id)).ToList())
        {
            kept.Checks.Remove(gone);
            _ = TellCriticalAsync(entry.Node, gone);
        }

        foreach (var gone in kept.Called.Where(state => !entry.Checks.Any(check => check.Definition.IsCalled && CatalogKeys.State(key, check.Definition.Id) == state)).ToList())
        {
            kept.Called.Remove(gone);
            _schedule.Remove(gone);
        }

        foreach (var check in entry.Checks)
        {
            kept.Checks.Add(check.Definition.Id);
            var state = CatalogKeys.State(key, check.Definition.Id);
            if (check.Definition.IsCalled)
            {
                kept.Called.Add(state);
                _schedule.Set(state, check.Definition, check.At is null ? null : check.Status, Now);
            }

            if (check.Status != CheckDefinition.Critical)
            {
                kept.CriticalSince.Remove(check.Definition.Id);
            }
            else if (kept.CriticalSince.TryAdd(check.Definition.Id, Now))
            {
                _ = TellCriticalAsync(entry.Node, check.Definition.Id);
                if (entry is ServiceEntry && check.Definition.DeregisterAfter is { } after)
                {
                    _removals.Enqueue(key, Now.Plus(after));
                }
            }
        }

        if (entry is ServiceEntry service && new CatalogChanges(catalog, default).Publish(service) is not null)
        {
            _ = WriteAsync(key, static (changes, newer, key) => newer.At(key) is ServiceEntry now ? changes.Publish(now) : null);
        }
    }

    /// <summary>Does what is due, and sets the timer for what comes next.</summary>
    private void GoOn()
    {
        var now = Now;
        while (_again.TryPeek(out var key, out var at) && at <= now)
        {
            _again.Dequeue();
            var catalog = Catalog;
            LookAt(catalog, key, catalog.At(key));
        }

        while (_removals.TryPeek(out var key, out var at) && at <= now)
        {
            _removals.Dequeue();
            RemoveIfCritical(key, now);
        }

        while (_schedule.TryStart(now, out var call))
        {
            _ = CallAsync(call);
        }

        var next = new[] { _schedule.NextDue(), _again.TryPeek(out _, out var again) ? again : MonotonicTime.Never, _removals.TryPeek(out _, out var removal) ? removal : MonotonicTime.Never }.Min();
        _timer.Change(next == MonotonicTime.Never ? Timeout.InfiniteTimeSpan : next <= now ? TimeSpan.FromMilliseconds(1) : next.Since(now) + TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);
    }

    private void RemoveIfCritical(string key, MonotonicTime now)
    {
        if (_kept.TryGetValue(key, out var kept) && Catalog.At(key) is ServiceEntry service && service.Checks.Any(check => IsOver(check)))
        {
            _log.CriticalServiceRemoved(service.Record.Name, service.Record.Id);
            _ = WriteAsync(key, static (changes, newer, key) => newer.At(key) is ServiceEntry { Checks: var checks } still && checks.Any(static check => check.Status == CheckDefinition.Critical) ? changes.Remove(still) : null);
        }

        bool IsOver(CheckEntry check) => check.Definition.DeregisterAfter is { } after
            && kept.CriticalSince.TryGetValue(check.Definition.Id, out var since) && since.Plus(after) <= now;
    }

    private async Task CallAsync(CheckCall call)
    {
        CallResult result;
        try
        {
            result = await _caller.CallAsync(call.Check, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is not OutOfMemoryException)
        {
            result = new CallResult(CheckDefinition.Critical, failed.Message);
        }

        _inbox.Writer.TryWrite(new Message.Finished(call, result));
    }

    /// <summary>Takes the result of a call, and writes it if it is news.</summary>
    private void Finish(Message.Finished finished)
    {
        var (call, result) = (finished.Call, finished.Result);
        if (!_schedule.Finished(call, result, Now))
        {
            return;
        }

        var (record, id) = (CatalogKeys.RecordOf(call.Key), call.Check.Id);
        if (new CatalogChanges(Catalog, _store.Clock.GetUtcNow()).Update(record, id, result.Status, result.Output) is not null)
        {
            _ = WriteAsync(record, (changes, _, key) => changes.Update(key, id, result.Status, result.Output));
        }
    }

    /// <summary>Makes a change; if the store does not take it, the record is looked at again later.</summary>
    private async Task WriteAsync(string key, Func<CatalogChanges, ServiceCatalog, string, Kv.Actors.Protos.Etcdserverpb.TxnRequest?> plan)
    {
        try
        {
            await _writes.WaitAsync(_stopping.Token).ConfigureAwait(false);
            try
            {
                await _store.ChangeAsync(null, state =>
                {
                    var catalog = new ServiceCatalog(state.Kv);
                    return new ConsulChange<bool>(plan(new CatalogChanges(catalog, _store.Clock.GetUtcNow()), catalog, key), true);
                }).ConfigureAwait(false);
            }
            finally
            {
                _writes.Release();
            }
        }
        catch (OperationCanceledException)
        {
            // The member stops; the next owner does it.
        }
        catch (ConsulRefusal refused)
        {
            _log.CheckNotWritten(key, refused.Message);
            _inbox.Writer.TryWrite(new Message.Again(key));
        }
    }

    private async Task TellCriticalAsync(string node, string? check)
    {
        try
        {
            await _turnedCritical(node, check).ConfigureAwait(false);
        }
        catch (Exception failed) when (failed is ConsulRefusal or OperationCanceledException)
        {
            _log.CheckNotWritten(check ?? node, failed.Message);
        }
    }

    private void Forget(string key, bool isGone)
    {
        if (_kept.Remove(key, out var kept))
        {
            if (isGone)
            {
                var isNode = key.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal);
                foreach (var check in isNode ? new string?[] { null } : [.. kept.Checks])
                {
                    _ = TellCriticalAsync(kept.Node, check);
                }
            }

            foreach (var state in kept.Called)
            {
                _schedule.Remove(state);
            }
        }
    }

    /// <summary>The checks of a node or an instance of a service that the loop has seen.</summary>
    private sealed class Kept(string node)
    {
        public string Node => node;

        /// <summary>Ids of its checks.</summary>
        public HashSet<string> Checks { get; } = [];

        /// <summary>Keys of the results of its checks that are called.</summary>
        public HashSet<string> Called { get; } = [];

        /// <summary>Since when its checks have been critical, as far as this member knows, by their ids.</summary>
        public Dictionary<string, MonotonicTime> CriticalSince { get; } = [];
    }

    /// <summary>Everything that the loop accepts.</summary>
    private abstract record Message
    {
        private Message()
        {
        }

        /// <summary>Something is due.</summary>
        public static readonly Message Tick = new Signal("tick");

        /// <summary>Any record may have changed.</summary>
        public static readonly Message All = new Signal("all");

        public sealed record Changed(string Key) : Message;

        public sealed record Again(string Key) : Message;

        public sealed record Finished(CheckCall Call, CallResult Result) : Message;

        private sealed record Signal(string Name) : Message;
    }
}
