using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Admission;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Watch;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Auth;

/// <summary>Takes the calls of etcd's services through the <see cref="Authenticator"/>, the permissions and the request gate.</summary>
/// <remarks>
/// A read's permissions are checked against the root that it reads. A write carries its user into the log, and its permissions are checked when it is applied.
/// While auth is off, a call costs one comparison.
/// </remarks>
public sealed class RequestAuthorizer
{
    private readonly KvNode _node;
    private readonly Authenticator _authenticator;

    /// <summary>Reads the keys of JWTs, if tokens are of that kind.</summary>
    /// <exception cref="InvalidDataException">The settings of tokens cannot be used.</exception>
    /// <exception cref="IOException">A key's file cannot be read.</exception>
    public RequestAuthorizer(KvNode node, TimeProvider clock)
        : this(node, new Authenticator(node, clock))
    {
    }

    internal RequestAuthorizer(KvNode node, Authenticator authenticator) => (_node, _authenticator) = (node, authenticator);

    /// <inheritdoc cref="Authenticator.Jwt"/>
    internal JwtTokens? Jwt => _authenticator.Jwt;

    /// <summary>Finds the root that a call is served from.</summary>
    /// <param name="context">The call. If its token comes from a login that this member has not applied yet, it waits for that.</param>
    /// <param name="linearizable">Whether the root must include every write acknowledged before the call.</param>
    public ValueTask<Outcome<StoreRoot>> FindRootAsync(ServerCallContext context, bool linearizable)
    {
        ArgumentNullException.ThrowIfNull(context);
        var root = _node.PublishedState.Current;
        var needsLaterRoot = linearizable || root.Kv.IsReleased || (root.Auth.IsEnabled && _authenticator.IsAhead(Credentials.Of(context), root));
        return needsLaterRoot ? _node.Reads.LinearizableAsync(context.CancellationToken) : ValueTask.FromResult<Outcome<StoreRoot>>(root);
    }

    /// <summary>Finds the user that a call comes from: by its token, or else by its certificate.</summary>
    /// <param name="state">The state that it is served from.</param>
    /// <returns>
    /// <see cref="AuthCaller.Anonymous"/> without credentials and while auth is off; <see cref="KvError.InvalidAuthToken"/> for an invalid token.
    /// </returns>
    public Outcome<AuthCaller> FindCaller(ServerCallContext context, AuthState state)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(state);
        return state.IsEnabled ? _authenticator.Identify(Credentials.Of(context), state) : AuthCaller.Anonymous;
    }

    /// <summary>Finds a call's user for display in the web UI; null when auth is off or the user is unknown.</summary>
    internal string? FindUser(ICallClient client) => _node.PublishedState.Current.Auth.IsEnabled ? NameOf(Credentials.Of(client)) : null;

    /// <summary>Does the same for the audit log.</summary>
    internal string? FindUser(ServerCallContext context) => _node.PublishedState.Current.Auth.IsEnabled ? NameOf(Credentials.Of(context)) : null;

    /// <summary>Finds a call's user, and counts its connection for the user's tenant; empty if there is no valid user.</summary>
    internal string NoteUser(ServerCallContext context, StoreRoot root)
    {
        var user = FindCaller(context, root.Auth).Value?.User ?? "";
        TenantConnections.Note(_node, user, context.Features());
        return user;
    }

    /// <summary>Waits until the gate admits a read.</summary>
    /// <returns>Null if the read needs no turn. It is refused if the turn has an error.</returns>
    internal ValueTask<ReadTurn?> EnterReadAsync(ServerCallContext context, StoreRoot root, Demand demand) =>
        RequestGate.MayWait(root, demand) ? _node.Gate.EnterReadAsync(root, RequesterOf(context, root), demand) : default;

    /// <summary>Builds a response with a list that is not a range of keys. A long one waits among the large reads.</summary>
    /// <param name="memoryBytes">The most memory that the response takes.</param>
    /// <exception cref="RpcException">The read is refused.</exception>
    internal async ValueTask<T> ListInTurnAsync<T>(ServerCallContext context, StoreRoot root, long items, long memoryBytes, Func<ValueTask<T>> build)
        where T : IMessage
    {
        var demand = new Demand(FirstKey: default, ScannedKeys: items, ScratchBytes: memoryBytes);
        using var turn = demand.IsLarge ? await EnterReadAsync(context, root, demand).ConfigureAwait(false) : null;
        turn?.Error.ThrowIfError();
        var response = await build().ConfigureAwait(false);
        turn?.EndRead(items, response.CalculateSize());
        return response;
    }

    /// <summary>Waits until the gate admits the response of a read, if only its size shows that the read is large.</summary>
    /// <returns>None, or why the read is refused.</returns>
    internal ValueTask<KvError> EnterResponseAsync(ServerCallContext context, StoreRoot root, Demand demand, long bytes)
    {
        var mayWait = !demand.IsLarge && Demand.IsLargeResponse(bytes);
        return mayWait ? _node.Gate.EnterResponseAsync(RequesterOf(context, root), bytes) : ValueTask.FromResult(KvError.None);
    }

    /// <summary>Finds the keys that a call may access in the state that it is served from.</summary>
    public KvError FindAccess(ServerCallContext context, AuthState state, out KeyAccess access)
    {
        ArgumentNullException.ThrowIfNull(state);
        access = KeyAccess.All;
        if (!state.IsEnabled)
        {
            return KvError.None;
        }

        var caller = FindCaller(context, state);
        return caller.Ok ? state.FindAccess(caller.Value, out access) : caller.Error;
    }

    /// <summary>Checks whether a call may read the range that it asks for.</summary>
    public KvError CheckRange(ServerCallContext context, StoreRoot root, RangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(root);
        ArgumentNullException.ThrowIfNull(request);
        var error = FindAccess(context, root.Auth, out var access);
        return error != KvError.None || access.CanRead(request.Key.Span, request.RangeEnd.Span) ? error : KvError.PermissionDenied;
    }

    /// <summary>
    /// Adds the call's user to a watcher. Whether that user may read the keys is checked by the watch stream, for as long as they are watched.
    /// </summary>
    /// <returns>The watcher, or the error of the credentials.</returns>
    public async ValueTask<Outcome<WatchSpec>> SignAsync(WatchSpec spec, ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(spec);
        if (!_node.PublishedState.Current.Auth.IsEnabled)
        {
            return spec;
        }

        var root = await FindRootAsync(context, linearizable: false).ConfigureAwait(false);
        if (!root.Ok)
        {
            return root.Error;
        }

        var caller = FindCaller(context, root.Value.Auth);
        var error = caller.Ok ? root.Value.Auth.FindAccess(caller.Value, out _) : caller.Error;
        if (error != KvError.None)
        {
            return error;
        }

        spec = spec with { User = caller.Value!.User, Login = caller.Value.Login };
        TenantConnections.Note(_node, caller.Value.User, context.Features());
        await _node.CatchUpIfDeniedAsync(spec).ConfigureAwait(false);
        return spec;
    }

    /// <summary>Returns the current root if the call comes from a user.</summary>
    /// <exception cref="RpcException">The call has no valid user.</exception>
    public async ValueTask<StoreRoot> RequireUserAsync(ServerCallContext context, bool linearizable = false)
    {
        var root = (await FindRootAsync(context, linearizable).ConfigureAwait(false)).OrThrow();
        root.Auth.CheckUser(FindCaller(context, root.Auth).OrThrow()).ThrowIfError();
        return root;
    }

    /// <summary>Returns the current root if the call comes from an administrator.</summary>
    /// <exception cref="RpcException">The caller is not an administrator.</exception>
    public async ValueTask<StoreRoot> RequireAdminAsync(ServerCallContext context, bool linearizable = false)
    {
        var root = (await FindRootAsync(context, linearizable).ConfigureAwait(false)).OrThrow();
        root.CheckAdmin(FindCaller(context, root.Auth).OrThrow()).ThrowIfError();
        return root;
    }

    /// <summary>Replicates a request on behalf of the call's user and returns the result of applying it.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    public Task<TResponse> ProposeAsync<TResponse>(InternalRaftRequest request, ServerCallContext context)
        where TResponse : class => TryProposeAsync<TResponse>(request, context).OrThrow();

    /// <summary>Like <see cref="ProposeAsync"/>, but returns the node's error.</summary>
    internal Task<Outcome<TResponse>> TryProposeAsync<TResponse>(InternalRaftRequest request, ServerCallContext context)
        where TResponse : class
    {
        var hasUsers = _node.PublishedState.Current.Auth.IsEnabled;
        return hasUsers ? ProposeAsUserAsync<TResponse>(request, context) : ProposeWithoutUserAsync<TResponse>(request, context);
    }

    /// <summary>Proposes without a user, and retries with the call's user if auth turns out to have been enabled before the request was applied.</summary>
    private async Task<Outcome<TResponse>> ProposeWithoutUserAsync<TResponse>(InternalRaftRequest request, ServerCallContext context)
        where TResponse : class
    {
        var outcome = await _node.WriteAsync<TResponse>(WriteOf(AuthCaller.Anonymous, request, context)).ConfigureAwait(false);
        return outcome.Error == KvError.UserEmpty ? await ProposeAsUserAsync<TResponse>(request, context).ConfigureAwait(false) : outcome;
    }

    /// <summary>
    /// Proposes as the call's user, and retries if permissions changed after the token was checked. A JWT is bound to its auth revision, so it is not retried.
    /// </summary>
    private async Task<Outcome<TResponse>> ProposeAsUserAsync<TResponse>(InternalRaftRequest request, ServerCallContext context)
        where TResponse : class
    {
        var asked = 0UL;
        while (true)
        {
            var root = (await FindRootAsync(context, linearizable: false).ConfigureAwait(false)).OrThrow();
            var caller = FindCaller(context, root.Auth).OrThrow();
            var outcome = await _node.WriteAsync<TResponse>(WriteOf(caller, request, context)).ConfigureAwait(false);
            if (outcome.Error != KvError.AuthOldRevision || caller.Revision <= asked)
            {
                return outcome;
            }

            asked = caller.Revision;
        }
    }

    private string? NameOf(in Credentials credentials) =>
        _authenticator.Identify(credentials, _node.PublishedState.Current.Auth).Value is { User: { Length: > 0 } user } ? user : null;

    private Requester RequesterOf(ServerCallContext context, StoreRoot root) => new(RequesterKind.Client, NoteUser(context, root), context, GrpcCalls.Reader);

    private Write WriteOf(AuthCaller caller, InternalRaftRequest request, ServerCallContext context)
    {
        if (!_node.PublishedState.Current.Tenants.IsEmpty)
        {
            TenantConnections.Note(_node, caller.User, context.Features());
        }

        return new Write(request, new Requester(RequesterKind.Client, caller.User, context, GrpcCalls.Reader), caller);
    }
}
