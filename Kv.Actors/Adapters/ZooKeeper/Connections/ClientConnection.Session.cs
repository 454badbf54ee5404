using System.Security.Cryptography;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>Opens, resumes, renews and closes the connection's session, and authenticates its client.</content>
internal sealed partial class ClientConnection
{
    private const int PasswordBytes = 16;
    private const string TooManySessions = "there are too many leases for another session (kv.limits.max-leases)";
    private const string NotVerified = "the client has not authenticated (kv.zookeeper.require-authentication)";
    private const string NoUser = "authentication is enabled, but the client is no user: give it a certificate (--client-cert-auth) "
        + "or a SASL login (kv.zookeeper.sasl-users) with a name from 'etcdctl user add NAME --no-password'";

    private volatile SessionTimer? _timer;
    private volatile bool _isClosingSession;
    private bool _hasSessionEnded;                             // the last reply need not wait for a renewal

    /// <summary>The session; null until the connect request has succeeded.</summary>
    public SessionRecord? Session { get; private set; }

    /// <summary>Why a client may not use the tree.</summary>
    private string MissingLogin => _services.Store.LocalState.Auth.IsEnabled ? NoUser : NotVerified;

    /// <summary>Renews the session if that is due, and closes a connection that has timed out. Call it several times a second.</summary>
    public void Tick(MonotonicTime now)
    {
        if (_timer is not { } timer)
        {
            return;
        }

        var timeout = TimeSpan.FromMilliseconds(Session!.TimeoutMilliseconds);
        RenewIfDue(isTraffic: IsBacklogged && !_hasInputEnded);        // its pings are not read while the queue is full
        CheckStall(now, timeout);
        if (_isWaitingForTurn)
        {
            _wake.Set();
        }

        if (!Access.MayUseTree && now.Since(Opened) > timeout)
        {
            Drop(MissingLogin);
        }

        if (timer.IsOverdue(now))
        {
            Drop("the session was not renewed in time: the leader is unreachable or busy");
        }
    }

    /// <summary>Reports that the leader has confirmed a renewal that was sent at the given time.</summary>
    public void OnRenewed(MonotonicTime sent)
    {
        _timer!.OnRenewed(sent);
        _wake.Set();
    }

    /// <summary>Reports that the session has ended. Unless the client is closing it, the client learns of that when it reconnects.</summary>
    public void OnSessionEnded()
    {
        if (!_isClosingSession)
        {
            Close();
        }
    }

    private void RenewIfDue(bool isTraffic)
    {
        if (!_isClosingSession && _timer?.BeginRenewal(_services.Now, isTraffic) == true)
        {
            _services.Renewals.Request(this);
        }
    }

    /// <summary>Handles the connect request. A member that is unsure closes without a reply, because clients take "expired" as final.</summary>
    private async Task<bool> ConnectAsync()
    {
        ClientRequest first;
        while (!_requests.TryTake(out first))
        {
            if (IsClosed || _hasInputEnded)
            {
                return false;
            }

            await _wake.WaitAsync().ConfigureAwait(false);
        }

        _services.Metrics.Connects.Add();
        var obstacle = FindObstacle();
        if (ConnectRequest.Read(first.Frame) is not { } request || obstacle is not null)
        {
            Drop(obstacle ?? "the connect request is malformed");
            return false;
        }

        var (began, password) = (_services.Now, request.Session == 0 ? _services.RandomBytes(PasswordBytes) : request.Password.ToArray());
        var response = await OpenOrResumeAsync(request, SHA256.HashData(password)).ConfigureAwait(false);
        if (response is { Session: { } session })
        {
            Session = session;
            if (request.Session == 0)
            {
                await _services.Log.SessionChangedAsync(this, isOpened: true).ConfigureAwait(false);
            }

            // A client that has given up may already write through another connection. Its queued requests must not follow those writes.
            if (!_services.Dispatcher.TryBind(this, session) || (_hasInputEnded && request.Session != 0))
            {
                return false;
            }

            _timer = new SessionTimer(TimeSpan.FromMilliseconds(session.TimeoutMilliseconds), request.Session == 0 ? began : null);
            request.WriteReply(_output, session.TimeoutMilliseconds, session.Id, password);
        }
        else if (response?.Refusal == TreeRefusal.SessionExpired)
        {
            request.WriteReply(_output, 0, 0, new byte[PasswordBytes]);
        }
        else
        {
            DropIfRefused(response);
            return false;
        }

        Replied(first, isWrite: true, connectZxid: Session is null ? 0 : _services.Dispatcher.Tree.Zxid);
        await SendAsync().ConfigureAwait(false);
        return Session is not null;
    }

    /// <summary>Returns why this member cannot take a session now; null if it can.</summary>
    private string? FindObstacle() => _services.Store.Node switch
    {
        { Status.Raft: var raft } when !LearnerRule.Allows(raft, CallKind.ZooKeeper) => "the member is a learner",
        { Status.Raft.HasLeader: false } => "the member has no leader",    // a resume that waited here would later close the client's next connection
        { HasCurrentData: false } => "the member does not have the cluster's data yet",
        { PublishedState.Current.DataVersion: < DataVersion.HasModules } =>
            $"ZooKeeper's API needs release {DataVersion.FirstReleaseOf(DataVersion.HasModules)} or later on all members",
        { PublishedState.Current.Lineage.Id: 0 } => "the cluster's update is not complete yet",
        _ when !Access.MayUseTree && !_services.Settings.HasLogins => MissingLogin,    // no login can follow, so it gets no session
        _ => null,
    };

    private async Task<TreeResponse?> OpenOrResumeAsync(ConnectRequest request, byte[] passwordHash)
    {
        if (request.Session != 0)
        {
            var resuming = ReplicateAsync(TreeEntries.Resume(request.Session, request.LastZxid, passwordHash));
            await _services.Store.RenewUntilAsync(resuming, () => new(FindResumedLease(request.Session, passwordHash))).ConfigureAwait(false);
            return await resuming.ConfigureAwait(false);
        }

        var (settings, node) = (_services.Settings, _services.Store.Node);
        var timeout = (int)Math.Clamp(request.TimeoutMilliseconds, settings.MinSessionTimeout.TotalMilliseconds, settings.MaxSessionTimeout.TotalMilliseconds);
        var ttlSeconds = Math.Max((timeout + SessionTimer.MarginMilliseconds + 999) / 1000, node.Settings.MinLeaseTtlSeconds);
        TreeResponse? response;
        do
        {
            var lease = node.Leases.NextId();
            var entry = TreeEntries.Open(lease.Value, request.LastZxid, passwordHash, timeout, ttlSeconds);
            response = await ReplicateAsync(entry, lease).ConfigureAwait(false);
        }
        while (response?.Refusal == TreeRefusal.IdInUse);
        return response;
    }

    /// <summary>Returns the lease of a session if the client has its password and still waits.</summary>
    private LeaseId FindResumedLease(long id, byte[] passwordHash)
    {
        var root = _services.Store.LocalState;
        var session = IsClosed || _hasInputEnded ? null : SessionRecord.Read(root.Kv, id);
        var isOwner = session is not null && session.Lineage == root.Lineage.Id && session.PasswordHash.Span.SequenceEqual(passwordHash);
        return isOwner ? new LeaseId(id) : LeaseId.None;
    }

    /// <summary>Ends the session and the connection, and answers a request with the given result.</summary>
    private async Task CloseSessionAsync(ClientRequest request, ZooError result)
    {
        await SendAsync().ConfigureAwait(false);
        _isClosingSession = true;
        var response = await ReplicateAsync(TreeEntries.Close(Session!)).ConfigureAwait(false);
        if (response?.Refusal != TreeRefusal.None)
        {
            DropIfRefused(response);
            return;
        }

        await _services.Log.SessionChangedAsync(this, isOpened: false).ConfigureAwait(false);
        _hasSessionEnded = true;
        TakeNotifications(response.Zxid);
        await Refuse(request, result, response.Zxid).ConfigureAwait(false);
    }

    private ValueTask LoginFailedAsync(string user)
    {
        _services.Metrics.FailedLogins.Add();
        return _services.Log.LoginFailedAsync(this, user);
    }

    /// <summary>Handles an auth or SASL request. A failure ends the connection.</summary>
    private async ValueTask AuthenticateAsync(ClientRequest request)
    {
        var body = request.Body;
        string? scheme;
        ReadOnlyMemory<byte>? secret;
        try
        {
            (_, scheme, secret) = request.Type == OpCode.Auth ? (body.ReadInt(), body.ReadNullableString(), body.ReadBuffer()) : (0, null, body.ReadBuffer());
        }
        catch (InvalidDataException failure)
        {
            Drop($"an authentication request is malformed: {failure.Message}");
            return;
        }

        if (request.Type == OpCode.Auth)
        {
            _isEnding = !_credentials.Authenticate(scheme, secret, out var refusedSuperUser);
            if (_isEnding || refusedSuperUser is not null)
            {
                await LoginFailedAsync(refusedSuperUser ?? "").ConfigureAwait(false);
            }

            UpdateAccess();
            TakeNotifications(upTo: long.MaxValue);
            _output.WriteReply(request.Xid, 0, _isEnding ? ZooError.AuthFailed : ZooError.None);
            Replied(request);
            return;
        }

        if (_credentials.ContinueSasl(secret.GetValueOrDefault().Span, _services.RandomBytes, out var token) is { } refused)
        {
            await LoginFailedAsync(refused).ConfigureAwait(false);
            (_isEnding, token) = (true, null);
        }

        var access = UpdateAccess();
        var error = ZooError.None;
        if (_isEnding)
        {
            error = access.MayUseTree ? ZooError.AuthFailed : ZooError.AuthenticationRequired;
        }

        TakeNotifications(upTo: long.MaxValue);
        var start = _output.BeginReply(request.Xid, 0, error);
        _output.WriteInt(token?.Length ?? -1);
        _output.WriteRaw(token);
        _output.EndFrame(start);
        Replied(request);
    }
}
