using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Extensions;
using Kv.Actors.Protos.Etcdserverpb;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Client.Connections;

/// <summary>Calls the members with a deadline and the user's token, and fails over to another endpoint when one does not answer.</summary>
internal sealed class KvConnection : IDisposable
{
    /// <summary>Stands for an infinite timeout, because timers are limited to 49 days.</summary>
    private static readonly TimeSpan _noEnd = TimeSpan.FromDays(20);

    private readonly KvClientOptions _options;
    private readonly TimeSpan _timeout;
    private readonly Endpoint[] _endpoints;
    private readonly EndpointChoice _choice;
    private readonly Reachability _reachability;
    private readonly Login? _login;
    private readonly TokenSource? _tokens;
    private readonly MemberMonitor? _monitor;
    private readonly CancellationTokenSource _closed;
    private readonly ConcurrentDictionary<Uri, KvConnection> _members = new();
    private readonly ConcurrentBag<KvConnection> _successors = [];
    private volatile KvConnection? _successor;

    /// <summary>Prepares the connections; none is made before the first call.</summary>
    /// <exception cref="ArgumentException">The options have no usable endpoint, or the timeout is not positive.</exception>
    public KvConnection(KvClientOptions options, ILogger log, TimeProvider clock)
    {
        (_options, Log, Clock, _closed) = (options, log, clock, new CancellationTokenSource());
        _timeout = TimeOf(options.Timeout);
        _endpoints = Endpoint.All(options);
        _choice = new EndpointChoice(_endpoints.Length, Random.Shared.Next(_endpoints.Length));
        _reachability = new Reachability([.. _endpoints.Select(static endpoint => endpoint.Address)], clock, log);
        _login = Login.Of(options);
        _tokens = _login is null ? null : new TokenSource(AuthenticateAsync);
        _monitor = new MemberMonitor(_endpoints.Length, new MemberProbes(_endpoints, _tokens), _choice, _reachability, TimeProvider.System, Closed);
        options.Tell(log, _endpoints[0].Address);
    }

    /// <summary>
    /// Creates a copy of the connection for a single member. It neither logs nor probes, because its caller chose that member and receives its failures.
    /// </summary>
    private KvConnection(KvConnection all, Endpoint member)
    {
        (_options, Log, Clock, _closed, _timeout, _tokens) = (all._options, NullLogger.Instance, all.Clock, all._closed, all._timeout, all._tokens);
        _login = all._login;
        (_endpoints, _choice, _reachability) = ([member], new EndpointChoice(1, 0), new Reachability([member.Address], Clock, Log));
    }

    /// <summary>Log of the client.</summary>
    public ILogger Log { get; }

    /// <summary>Clock of the client.</summary>
    public TimeProvider Clock { get; }

    /// <summary>Is cancelled when the client is disposed.</summary>
    public CancellationToken Closed => _closed.Token;

    /// <summary>Whether no member answers. That has already been logged.</summary>
    public bool IsLost => Latest._reachability.IsLost;

    /// <summary>The number of times that the cluster became unreachable.</summary>
    public int Losses => Latest._reachability.Losses;

    /// <summary>The members' addresses.</summary>
    public IEnumerable<Uri> Endpoints => Latest._endpoints.Select(static endpoint => endpoint.Address);

    /// <summary>Index of the endpoint that receives the calls.</summary>
    public int Current => Latest._choice.Current;

    /// <summary>The connection with the current options.</summary>
    private KvConnection Latest => _successor ?? this;

    /// <summary>
    /// Makes all further calls with other options, on a new connection. Calls and streams in flight finish on this one, which is closed with the client.
    /// </summary>
    /// <exception cref="ArgumentException">The options have no usable endpoint; the previous options stay in effect.</exception>
    public void Use(KvClientOptions options)
    {
        var successor = new KvConnection(options, Log, Clock);
        _successors.Add(successor);
        _successor = successor;
    }

    /// <summary>Returns the connection to one member, for calls about that member. It need not be one of the client's own endpoints.</summary>
    /// <exception cref="ArgumentException">The address is invalid.</exception>
    public KvConnection To(string endpoint)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(endpoint);
        ThrowIfClosed();
        if (_successor is { } successor)
        {
            return successor.To(endpoint);
        }

        var address = Endpoint.Parse(endpoint, _endpoints[0].Address.Scheme == Uri.UriSchemeHttps);
        return _members.GetOrAdd(
            address, _ => new KvConnection(this, Array.Find(_endpoints, one => one.Address == address) ?? Endpoint.One(address.ToString(), _options)));
    }

    /// <summary>Returns the connection to the member that currently receives the calls.</summary>
    public KvConnection ToCurrent() => To(Latest._endpoints[Latest._choice.Current].Address.ToString());

    /// <summary>Probes the current member, and leaves it if it is silent or has no leader.</summary>
    public void SuspectCurrent()
    {
        var latest = Latest;
        latest._monitor?.Suspect(latest._choice.Current);
    }

    /// <summary>Throws when the client was disposed.</summary>
    public void ThrowIfClosed() => ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, typeof(KvClient));

    /// <summary>Creates the exception for a refused call.</summary>
    public KvException Refuse(string text, RpcException? cause, IMessage? request) =>
        Refusals.Create(text, cause, new RefusedCall(request, Latest._login?.User, _options.MarkerPrefix));

    /// <summary>Makes a call and returns its answer.</summary>
    /// <exception cref="KvException">It was refused, or no member answered in time.</exception>
    public Task<TResponse> CallAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        _successor is { } successor
            ? successor.CallAsync(rpc, request, cancellationToken)
            : Telemetry.IsOn ? MeasureAsync(rpc, request, cancellationToken) : TryAsync(rpc, request, cancellationToken);

    /// <summary>Opens a stream to the current endpoint.</summary>
    /// <param name="rpc">A method with a stream of responses.</param>
    /// <param name="request">The one request.</param>
    /// <param name="timeout">The stream's maximum lifetime. Without a limit, the stream ends when the client leaves its member.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <param name="member">Index of another endpoint than the current one, modulo their number.</param>
    public async ValueTask<KvStream<TResponse>> OpenAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, TimeSpan? timeout, CancellationToken cancellationToken, int? member = null)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        ThrowIfClosed();
        if (_successor is { } successor)
        {
            return await successor.OpenAsync(rpc, request, timeout, cancellationToken, member).ConfigureAwait(false);
        }

        var token = _tokens is null ? null : await _tokens.GetAsync(cancellationToken).ConfigureAwait(false);
        var headers = new Metadata();
        if (rpc.NeedsLeader)
        {
            headers.Add("hasleader", "true");
        }

        foreach (var header in token ?? [])
        {
            headers.Add(header);
        }

        var endpoint = member % _endpoints.Length ?? _choice.Current;
        var stream = new KvStream<TResponse>(
            rpc.Parser, (open, ended) => _endpoints[endpoint].SendAsync(rpc.Path, request, headers, open, ended), timeout, _closed.Token, cancellationToken)
        {
            Connection = this,
            Endpoint = endpoint,
            Token = token,
            Opened = Clock.GetTimestamp(),
        };
        if (timeout is null && _monitor is not null)
        {
            stream.EndWith(_monitor.AwaitStream(endpoint));
        }

        return stream;
    }

    /// <summary>Records a stream message as evidence that its member is alive.</summary>
    public void Answered<TResponse>(KvStream<TResponse> stream)
        where TResponse : class, IMessage<TResponse> => stream.Connection.Answered(stream.Endpoint, Clock.GetTimestamp());

    /// <summary>Makes later calls use another endpoint or another token, if that is why a stream failed.</summary>
    /// <returns>Whether it may be tried again.</returns>
    /// <exception cref="ObjectDisposedException">The client was disposed, which is why it failed.</exception>
    public bool MayRecover<TResponse>(RpcException failure, KvStream<TResponse> stream)
        where TResponse : class, IMessage<TResponse>
    {
        ThrowIfClosed();
        if (stream.Connection != Latest || stream.IsReleased)
        {
            return true;                                         // the next stream uses the current options and endpoint
        }

        switch (CallFailures.Classify(failure))
        {
            case CallFailure.Refused:
                return false;
            case CallFailure.TokenRejected:
                return RejectToken(stream.Token);
            default:
                stream.Connection.Leave(stream.Endpoint, stream.Opened, failure);
                return true;
        }
    }

    /// <summary>Makes the next call authenticate again. Returns false if no user is configured.</summary>
    public bool RejectToken(Metadata? token)
    {
        if (_successor is { } successor)
        {
            return successor.RejectToken(token);
        }

        if (_tokens is null)
        {
            return false;
        }

        if (token is not null)                                   // without a token, the call predates the options that set a user
        {
            _tokens.Reject(token);
        }

        return true;
    }

    /// <summary>
    /// Waits before the next attempt. The delay grows with each consecutive failure, up to 2 s, and ends early when an unreachable cluster recovers.
    /// </summary>
    /// <param name="failures">The number of consecutive failures, starting at 1.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <remarks>Half of the delay is random, so that clients that lost the same server do not all reconnect at once.</remarks>
    public async Task PauseAsync(int failures, CancellationToken cancellationToken)
    {
        var pause = Task.Delay(RandomPause(failures), Clock, cancellationToken);
        await (IsLost ? await Task.WhenAny(pause, Latest._reachability.Recovered).ConfigureAwait(false) : pause).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _closed.Cancel();
        _tokens?.Dispose();
        foreach (var endpoint in _members.Values.SelectMany(static member => member._endpoints).Concat(_endpoints))
        {
            endpoint.Dispose();
        }

        foreach (var successor in _successors)
        {
            successor.Dispose();
        }
    }

    private Task<TResponse> MeasureAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
            Telemetry.MeasureAsync(rpc.Name, _endpoints[_choice.Current].Address, Clock, () => TryAsync(rpc, request, cancellationToken));

    private async Task<TResponse> TryAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        var start = Clock.GetTimestamp();
        var (hasNewToken, mayBeApplied, releases, paused) = (false, false, 0, TimeSpan.Zero);
        var overloads = 0;
        RpcException? lastError = null;
        for (var attempt = 1; ; attempt++)
        {
            ThrowIfClosed();
            var token = _tokens is null || rpc.IsAnonymous ? null : await _tokens.GetAsync(cancellationToken).ConfigureAwait(false);
            var endpoint = _choice.Current;
            var left = _timeout - Clock.GetElapsedTime(start) + paused;
            // A member that answers probes but not calls must not use up the whole timeout: a repeatable call goes to another member after half of it.
            var timeout = rpc.IsSlow ? _noEnd : rpc.IsRepeatable && _endpoints.Length > 1 ? left / 2 : left;
            // Other writes keep waiting, because only this member can tell their outcome.
            // The number of releases is limited, because on a slow link a large message delays the probes.
            var mayBeReleased = (rpc.IsRepeatable || rpc.IsRetriedByCaller) && releases <= _endpoints.Length;
            using var call = new CallAttempt(rpc.IsSlow ? null : _monitor, endpoint, TimeProvider.System, cancellationToken);
            try
            {
                var answer = await call.WaitAsync(_endpoints[endpoint].CallAsync(rpc, request, Telemetry.WithTrace(token), call.Token), timeout, mayBeReleased)
                    .ConfigureAwait(false);
                _monitor?.SawTerm(endpoint, TermOf(answer));
                Answered(endpoint, start);
                return answer;
            }
            catch (ObjectDisposedException) when (_closed.IsCancellationRequested)
            {
                continue;                                        // the next iteration throws the client's own ObjectDisposedException
            }
            catch (RpcException failed)
            {
                cancellationToken.ThrowIfCancellationRequested();
                paused += call.Paused;
                var failure = await ExplainAsync(endpoint, failed, cancellationToken).ConfigureAwait(false);
                if (CallFailures.IsOverload(failure) && await TryBackOffAsync(++overloads, start, paused, cancellationToken).ConfigureAwait(false))
                {
                    Answered(endpoint, start);
                    continue;                                    // at the same member, because a move would only take the load elsewhere
                }

                var kind = CallFailures.Classify(failure);
                if (kind == CallFailure.Refused || (kind == CallFailure.TokenRejected && (hasNewToken || !RejectToken(token))))
                {
                    Answered(endpoint, start);
                    throw Refuse(failure.Status.Detail, failure, request);
                }

                if (kind == CallFailure.TokenRejected)
                {
                    hasNewToken = true;
                    continue;
                }

                if (call.IsReleased)
                {
                    releases++;
                }
                else
                {
                    Leave(endpoint, start, failure);
                }

                lastError = failure.StatusCode == StatusCode.DeadlineExceeded ? lastError : failure;
                mayBeApplied |= kind == CallFailure.Lost && !rpc.IsRepeatable;
                if (mayBeApplied || Clock.GetElapsedTime(start) - paused + _shortest > _timeout || (failure != failed && _endpoints.Length == 1))
                {
                    throw CallFailures.Unanswered(rpc.Name, Clock.GetElapsedTime(start), _options.Describe(_endpoints), mayBeApplied, failure, lastError);
                }
            }

            if (attempt % _endpoints.Length == 0)                // every endpoint was tried
            {
                await PauseAsync(Math.Min(attempt / _endpoints.Length, 2), cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits before a call is repeated at an overloaded member; false if that would leave the call too little time.</summary>
    /// <param name="paused">The time that does not count against the call's timeout.</param>
    private async Task<bool> TryBackOffAsync(int refusals, long start, TimeSpan paused, CancellationToken cancellationToken)
    {
        var pause = RandomPause(refusals);
        var left = _timeout - Clock.GetElapsedTime(start) + paused;
        if (pause + _shortest > left)
        {
            return false;
        }

        await Task.Delay(pause, Clock, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static TimeSpan RandomPause(int failures)
    {
        var longest = Math.Min(2000, 100 << Math.Min(failures, 6));
        return TimeSpan.FromMilliseconds(Random.Shared.Next(longest / 2, longest));
    }

    /// <summary>The minimum time that makes another attempt worthwhile, including the delay before it.</summary>
    private static readonly TimeSpan _shortest = TimeSpan.FromMilliseconds(600);

    private static TimeSpan TimeOf(TimeSpan timeout) =>
        timeout == System.Threading.Timeout.InfiniteTimeSpan || timeout > _noEnd ? _noEnd
        : timeout > TimeSpan.Zero ? timeout
        : throw new ArgumentException($"{nameof(KvClientOptions)}.{nameof(KvClientOptions.Timeout)} is {timeout}, but must be positive.", nameof(timeout));

    /// <summary>Returns the term of the frequent kinds of answers; 0 for the others.</summary>
    private static ulong TermOf(IMessage answer) =>
        ((answer as TxnResponse)?.Header ?? (answer as RangeResponse)?.Header ?? (answer as PutResponse)?.Header)?.RaftTerm ?? 0;

    private void Answered(int endpoint, long since)
    {
        _reachability.Answered(endpoint, since);
        if (!_endpoints[endpoint].HasAnswered)
        {
            _endpoints[endpoint].HasAnswered = true;
        }
    }

    private void Leave(int endpoint, long since, RpcException failure)
    {
        var wasCurrent = endpoint == _choice.Current;
        if (_monitor is not null && CallFailures.IsAboutLeader(failure))
        {
            _monitor.Suspect(endpoint);                          // the next endpoint in the list may be the silent leader
        }
        else if (_choice.Leave(endpoint))
        {
            Telemetry.Failovers.Add(1);
        }

        _reachability.Failed(endpoint, since, failure.Status.Detail, wasCurrent);
    }

    /// <summary>Checks whether a call failed because the address has the wrong scheme. If so, nothing was sent, and the returned failure says so.</summary>
    private async Task<RpcException> ExplainAsync(int endpoint, RpcException failure, CancellationToken cancellationToken)
    {
        var (address, isHttp) = (_endpoints[endpoint].Address, _endpoints[endpoint].Address.Scheme == Uri.UriSchemeHttp);
        var mayBeScheme = isHttp
            ? failure.Status.DebugException is not null && CallFailures.Classify(failure) == CallFailure.Lost
            : failure.Status.DebugException is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError };
        if (!mayBeScheme || _endpoints[endpoint].HasAnswered || !await SchemeProbe.IsOtherSchemeAsync(address, cancellationToken).ConfigureAwait(false))
        {
            return failure;
        }

        var text = isHttp
            ? $"{address.Authority} speaks TLS: write https://{address.Authority}"
            : $"{address.Authority} does not speak TLS: write http://{address.Authority}";
        return new RpcException(new Status(StatusCode.Unavailable, text, new HttpRequestException(HttpRequestError.ConnectionError, text)));
    }

    /// <summary>Gets a token; null when the server has authentication off, so that a client with a user works there too.</summary>
    private async Task<string?> AuthenticateAsync(CancellationToken cancellationToken)
    {
        try
        {
            var request = new AuthenticateRequest { Name = StrictUtf8.Check(_login!.User), Password = StrictUtf8.Check(_login.Password) };
            return (await CallAsync(Rpcs.Authenticate, request, cancellationToken).ConfigureAwait(false)).Token;
        }
        catch (KvException failure) when (failure.ServerMessage.Contains("authentication is not enabled", StringComparison.Ordinal))
        {
            return null;
        }
    }
}
