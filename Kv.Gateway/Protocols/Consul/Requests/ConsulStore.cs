using System.Net;
using Kv.Actors.Adapters.Consul;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Overload;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Gateway.Auth;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Connects HTTP requests to the <see cref="ConsulAdapter"/>. It applies the parameters that all endpoints share, such as the token.</summary>
internal sealed class ConsulStore
{
    /// <summary>Go's longest duration, which Consul also reports before its first contact with a leader.</summary>
    private static readonly TimeSpan _unknownAge = TimeSpan.FromTicks(long.MaxValue / TimeSpan.NanosecondsPerTick);

    private readonly StoreClient _client;
    private readonly Func<Authenticator> _authenticator;
    private readonly BlockingQueries<ConsulAnswer> _queries;

    /// <param name="node">Returns the member. It is not called before the first request.</param>
    /// <param name="authenticator">Returns the member's authenticator, likewise.</param>
    /// <param name="clock">The clock for all waits.</param>
    /// <param name="stopping">Cancelled when the member stops. Blocking queries then return, and the adapter's actors stop.</param>
    public ConsulStore(Func<KvNode> node, Func<Authenticator> authenticator, TimeProvider clock, CancellationToken stopping)
    {
        (_client, _authenticator) = (new StoreClient(node, clock, stopping), authenticator);
        Adapter = new ConsulAdapter(_client);
        _queries = new BlockingQueries<ConsulAnswer>(_client, Adapter.Feed);
    }

    /// <summary>Consul's rules.</summary>
    public ConsulAdapter Adapter { get; }

    public KvNode Node => _client.Node;

    public ConsulSettings Settings => Node.Settings.Consul;

    /// <summary>The clock for all waits and timestamps.</summary>
    public TimeProvider Clock => _client.Clock;

    /// <summary>The leader; null if none is known. A learner holds no elections, so Raft would name its last leader for ever.</summary>
    public ClusterMember? Leader
    {
        get
        {
            var raft = Node.Status.Raft;
            var leader = new NodeId(raft.Leader);
            return raft is { IsLearner: true, IsLeader: false } && Node.Peers.ConnectedSince(leader) is null ? null : _client.LocalState.Members.Find(leader);
        }
    }

    private TimeSpan DataAge => Node.DataAge ?? _unknownAge;

    /// <summary>Returns the age of the data in the response to a request: zero if the leader has confirmed it.</summary>
    public TimeSpan LastContactOf(ConsulRequest request) => request.IsAnsweredLocally ? DataAge : TimeSpan.Zero;

    /// <summary>Returns the client's IP address. A load balancer's <c>X-Forwarded-For</c> is trusted, because no permission depends on the address.</summary>
    public static IPAddress? ClientAddressOf(ConsulRequest request)
    {
        var first = request.Http.Request.Headers["X-Forwarded-For"].ToString().Split(',', 2)[0].Trim();
        var address = IPEndPoint.TryParse(first, out var forwarded) ? forwarded.Address : request.Http.Connection.RemoteIpAddress;
        return address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address;
    }

    /// <summary>Returns the sender of a request, for the adapter's methods.</summary>
    /// <exception cref="ConsulRefusal">The request is for another datacenter.</exception>
    public IStoreCaller CallerOf(ConsulRequest request)
    {
        CheckDatacenter(request);
        return new Caller(this, request);
    }

    /// <exception cref="ConsulRefusal">The request is for another datacenter.</exception>
    public void CheckDatacenter(ConsulRequest request)
    {
        if (request.Datacenter is { } other && other != Settings.Datacenter)
        {
            throw ConsulRefusal.Error("No path to datacenter");
        }
    }

    /// <summary>Checks that a request comes from a user. The local state is enough to admit one, because the endpoint checks permissions.</summary>
    /// <exception cref="ConsulRefusal">A current state has no such user, or there is no leader.</exception>
    public async ValueTask RequireUserAsync(ConsulRequest request)
    {
        var local = _client.LocalState;
        var found = await FindUserAsync(request, local).ConfigureAwait(false);
        if (found.Ok)
        {
            return;
        }

        var current = (await _client.ReadLinearizableAsync(request.Http.RequestAborted).ConfigureAwait(false)).OrRefuse();
        found = ReferenceEquals(current.Auth, local.Auth) ? found : await FindUserAsync(request, current).ConfigureAwait(false);
        if (!found.Ok)
        {
            throw ConsulRefusal.Of(found.Error);
        }
    }

    /// <summary>Whether the gate sheds a write whose headers have just arrived.</summary>
    public bool ShedsWrite(ConsulRequest request) =>
        _client.Gate.MayShedWrite(unreceived: 0) && _client.Gate.ShedsWriteOf(new Caller(this, request).Origin, unreceived: 0, CallTime.Unknown);

    /// <summary>Authenticates a request that is refused anyway, so that the audit log has its user.</summary>
    public async ValueTask IdentifyAsync(ConsulRequest request) => await FindUserAsync(request, _client.LocalState).ConfigureAwait(false);

    /// <summary>Authenticates a request and returns the state to serve it from.</summary>
    /// <exception cref="ConsulRefusal">Authentication failed, or there is no leader.</exception>
    public async ValueTask<StoreView> FindStateAsync(ConsulRequest request)
    {
        request.IsAnsweredLocally = AllowsLocalState(request);
        return (await _client.ReadAsync(CallerOf(request), request.IsAnsweredLocally).ConfigureAwait(false)).OrRefuse();
    }

    /// <summary>Authenticates a request against this member's own state, which may be behind.</summary>
    /// <returns>Null if that fails. <see cref="FindStateAsync"/> then gives the final answer.</returns>
    public async ValueTask<StoreView?> TryLocalStateAsync(ConsulRequest request)
    {
        var view = await StoreClient.AuthorizeAsync(CallerOf(request), _client.LocalState).ConfigureAwait(false);
        return view.Ok ? view.Value : null;
    }

    /// <summary>Answers a query. With the parameter <c>index</c> it is a blocking query.</summary>
    /// <param name="ranges">The keys that the response depends on.</param>
    /// <param name="read">Builds the response. Identical queries share it, so it may depend only on the state, the path and the parameters.</param>
    /// <exception cref="ConsulRefusal">The caller may not read, or there is no leader.</exception>
    public Task<ConsulAnswer> ReadAsync(ConsulRequest request, IReadOnlyList<KeyRange> ranges, Func<StoreView, ConsulAnswer> read) =>
        ReadAsync(request, _ => ranges, read);

    /// <summary>Answers a query whose ranges depend on the state or on the caller. The index counts only the keys that the caller may see.</summary>
    /// <exception cref="ConsulRefusal">The caller may not read, or there is no leader.</exception>
    public async Task<ConsulAnswer> ReadAsync(ConsulRequest request, Func<StoreView, IReadOnlyList<KeyRange>> rangesIn, Func<StoreView, ConsulAnswer> read)
    {
        var view = await FindStateAsync(request).ConfigureAwait(false);
        var ranges = rangesIn(view);
        var demand = DemandOf(view, ranges);
        ConsulAnswer? answer = null;
        using (var turn = await EnterReadAsync(request, view, demand).ConfigureAwait(false))
        {
            // A blocking query that need not wait is answered in its turn too.
            long? index = request.Index == 0 || turn is not null ? VisibleIndex.Of(ranges, view) : null;
            if (index is { } newest && (request.Index == 0 || newest > request.Index))
            {
                answer = Respond(view, newest);
                turn?.EndRead(keys: 0, answer.Bytes);
            }
        }

        if (answer is not null)
        {
            await EnterResponseAsync(request, view, demand, answer).ConfigureAwait(false);
            return answer;
        }

        var user = view.User;
        using var watching = view.Root.Tenants.IsEmpty ? null : _client.Tenants.Clients.Track(() => new ClientUsage(user, Watchers: 1));
        var query = new BlockingQuery<ConsulAnswer>(request.Identity, ranges, state => VisibleIndex.Of(ranges, state), request.Index, request.Wait, Wake);
        var waited = (await _queries.RunAsync(CallerOf(request), view, query).ConfigureAwait(false)).OrRefuse();
        if (waited.Index > request.Index || AllowsLocalState(request) || _client.Stopping.IsCancellationRequested)
        {
            return waited;
        }

        // A member that was cut off during the wait has seen no change either, so only the leader can confirm that there was none.
        var confirmed = await FindStateAsync(request).ConfigureAwait(false);
        var confirmedIndex = VisibleIndex.Of(ranges, confirmed);
        return confirmedIndex == waited.Index ? waited : Wake(confirmed, confirmedIndex);

        ConsulAnswer Respond(StoreView state, long index) => read(state).Rendered(request) with { Index = index };

        ConsulAnswer Wake(StoreView state, long index)
        {
            var started = Clock.GetTimestamp();
            var changed = Respond(state, index);
            _client.Gate.Charge(state.Root, state.User, FirstKeyOf(ranges), Clock.GetElapsedTime(started));
            return changed;
        }
    }

    /// <summary>A query of the catalog or the sessions sorts and groups their records, which takes about as much memory again.</summary>
    public static Demand DemandOf(StoreView view, IReadOnlyList<KeyRange> ranges)
    {
        var firstKey = FirstKeyOf(ranges);
        var keys = ranges.Sum(view.Kv.Count);
        var stats = view.Kv.Stats;
        var recordBytes = firstKey.AsSpan().StartsWith(ConsulKeys.Kv) ? 0 : stats.KeyMemoryBytes / Math.Max(1, stats.Records);
        return new Demand(firstKey, ScannedKeys: keys, ScratchBytes: keys * recordBytes);
    }

    /// <summary>Waits until the gate admits a read. Returns null if the read needs no turn.</summary>
    /// <exception cref="ConsulRefusal">The member is overloaded, or the tenant has too many waiting requests.</exception>
    public async ValueTask<ReadTurn?> EnterReadAsync(ConsulRequest request, StoreView view, Demand demand)
    {
        if (!RequestGate.MayWait(view.Root, demand))
        {
            return null;
        }

        var turn = await _client.Gate.EnterReadAsync(view.Root, RequesterOf(request, view), demand).ConfigureAwait(false);
        return turn is { Error: not KvError.None } ? throw ConsulRefusal.Of(turn.Error) : turn;
    }

    /// <summary>Lets few keys with large values wait like many keys. A response that is already rendered has little work left.</summary>
    private async ValueTask EnterResponseAsync(ConsulRequest request, StoreView view, Demand demand, ConsulAnswer answer)
    {
        if (demand.IsLarge || !answer.IsSentInParts)
        {
            return;
        }

        var error = await _client.Gate.EnterResponseAsync(RequesterOf(request, view), answer.Bytes).ConfigureAwait(false);
        if (error != KvError.None)
        {
            throw ConsulRefusal.Of(error);
        }
    }

    /// <summary>Finds the user of a request in a state, and counts the request for it.</summary>
    private async ValueTask<Outcome<Principal>> FindUserAsync(ConsulRequest request, StoreRoot root)
    {
        var credentials = root.Auth.IsEnabled ? request.Credentials : default;
        var found = await _authenticator().FindAsync(credentials, root, request.Http).ConfigureAwait(false);
        if (found.Value is { User: { Length: > 0 } user })
        {
            HttpSamples.LoggedIn(request.Http, user);
            TenantConnections.Note(Node, user, request.Http.Features);
        }

        return found;
    }

    /// <summary>A write ignores <c>stale</c>, or it might report a session or a check as unknown. Transactions ask only if they do not write.</summary>
    private bool AllowsLocalState(ConsulRequest request) =>
        request.IsStale && (!HttpMethods.IsPut(request.Method) || request.Route == "/v1/txn") && DataAge <= request.MaxAge;

    private Requester RequesterOf(ConsulRequest request, StoreView view) => _client.RequesterOf(CallerOf(request)) with { User = view.User };

    private static byte[] FirstKeyOf(IReadOnlyList<KeyRange> ranges) => ranges is [var first, ..] ? first.Key : [];

    private sealed class Caller(ConsulStore store, ConsulRequest request) : IStoreCaller
    {
        public CancellationToken Aborted => request.Http.RequestAborted;

        public string User { get; private set; } = "";

        public string Origin => $"{ClientAddressOf(request)} (Consul)";

        public CallTime Time => CallTime.Unknown;

        public string? Address
        {
            get
            {
                var address = ClientAddressOf(request);
                return address is null || address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.IPv6Loopback) ? null : address.ToString();
            }
        }

        public bool TryDisposeAfterResponse(IDisposable held)
        {
            request.Http.Response.RegisterForDispose(held);
            return true;
        }

        public async ValueTask<Outcome<KeyAccess>> FindAccessAsync(StoreRoot root)
        {
            var found = await store.FindUserAsync(request, root).ConfigureAwait(false);
            User = found.Value?.User ?? "";
            return found.Ok ? found.Value.Access : found.Error;
        }
    }
}
