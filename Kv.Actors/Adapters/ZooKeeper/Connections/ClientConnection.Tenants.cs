using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tenants.Scheduling;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>Finds the connection's user, and lets its requests wait for their tenant's turn.</content>
internal sealed partial class ClientConnection
{
    private const int PingXid = -2;

    /// <summary>The approximate size of an operation of a multi, which is weighed without being parsed.</summary>
    private const int MultiOperationBytes = 256;

    private volatile bool _isWaitingForTurn;
    private volatile string _user = "";
    private volatile AuthState? _userFoundIn;
    private TimeSpan _readWeight = RequestWeight.OfRead(keys: 1);

    /// <summary>The client's SASL name, or else the common name of its certificate, if that is one of etcd's users; otherwise empty.</summary>
    public string User => _user;

    private static byte[]? FirstKeyOf(ClientRequest request)
    {
        try
        {
            var body = request.Body;
            if (request.Type is OpCode.Multi or OpCode.MultiRead)
            {
                _ = (body.ReadInt(), body.ReadBool(), body.ReadInt());
            }

            return TreeKeys.Node(body.ReadString());
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static TimeSpan WeightOf(List<ClientRequest> writes)
    {
        var operations = writes.Sum(static write => write.Type == OpCode.Multi ? 1 + (write.Frame.Length / MultiOperationBytes) : 1);
        return RequestWeight.OfWrite(operations, writes.Sum(static write => write.Frame.Length), scannedKeys: 0);
    }

    /// <summary>Looks the user up again, because the client may have logged in, or the user may have been added or deleted.</summary>
    private void UpdateUser()
    {
        lock (_credentials)                                    // a tick must not overwrite the result of a login
        {
            var auth = _services.Store.LocalState.Auth;
            var users = auth.Users;
            var name = _credentials.SaslName is { } sasl && users.ContainsKey(sasl) ? sasl : _socket.CertificateName;
            _user = name is not null && users.ContainsKey(name) ? name : "";
            _userFoundIn = auth;
        }
    }

    private ClientUsage Usage()
    {
        lock (_services.Dispatcher.Gate)
        {
            return new ClientUsage(User, Connections: 1, _services.Dispatcher.Watches.CountOf(this));
        }
    }

    private Tenant? TenantOf(ClientRequest request)
    {
        var tenants = _services.Store.LocalState.Tenants;
        return User.Length > 0 ? tenants.OfUser(User) : tenants.OfKey(FirstKeyOf(request));
    }

    private bool NeedsTurn(ClientRequest read) =>
        read.Type is not (OpCode.Ping or OpCode.SetWatches or OpCode.SetWatches2) && !_services.Store.LocalState.Tenants.IsEmpty;

    /// <summary>Answers a read in its tenant's turn. The size of the previous reply is the estimate for this one.</summary>
    private async ValueTask AnswerInTurnAsync(ClientRequest request)
    {
        var tenant = TenantOf(request);
        using var turn = await WaitForTurnAsync(tenant, _readWeight).ConfigureAwait(false);
        if (IsClosed)
        {
            return;
        }

        var before = _output.Length;
        turn.BeginRead();
        Answer(request);
        ChargeRead(turn, _output.Length - before);
    }

    private void ChargeRead(Turn turn, int replyBytes)
    {
        _readWeight = RequestWeight.OfRead(keys: 1, replyBytes);
        turn.EndRead(keys: 1, replyBytes);
    }

    /// <summary>Waits for a turn, and closes the connection if there is none. Meanwhile it answers pings, so that the client keeps its session.</summary>
    private async ValueTask<Turn> WaitForTurnAsync(Tenant? tenant, TimeSpan weight)
    {
        var entering = _services.Store.Tenants.Scheduler.EnterAsync(tenant, weight);
        var turn = entering.IsCompleted ? await entering.ConfigureAwait(false) : await AnswerPingsUntilAsync(entering.AsTask()).ConfigureAwait(false);
        if (turn.Error != KvError.None)
        {
            Drop("too many requests of the client's tenant are waiting (kv.tenants.max-wait, kv.tenants.max-waiting)");
        }
        else if (LacksUser)
        {
            Drop(NoUser);                                      // deleted during the wait
        }

        return turn;
    }

    private async Task<Turn> AnswerPingsUntilAsync(Task<Turn> entering)
    {
        _isWaitingForTurn = true;
        _ = entering.ContinueWith(_ => _wake.Set(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        var interval = TimeSpan.FromMilliseconds(Session!.TimeoutMilliseconds) / 6;
        var answered = _services.Now;
        while (!entering.IsCompleted && !IsClosed)
        {
            _requests.TakePings().ForEach(ping => Answer(ping));

            // A client that keeps sending requests sends no pings, or they are not read. Clients ignore a reply that they have not asked for.
            if (_services.Now.Since(answered) >= interval && !_hasInputEnded)
            {
                WriteError(PingXid, ZooError.None);
                _hasReplies = true;
                answered = _services.Now;
            }

            TakeNotifications(upTo: long.MaxValue);
            await SendAsync().ConfigureAwait(false);
            if (!entering.IsCompleted && !IsClosed)
            {
                await _wake.WaitAsync().ConfigureAwait(false);
            }
        }

        _isWaitingForTurn = false;
        return await entering.ConfigureAwait(false);
    }

    /// <summary>Returns the result of each refused write, and null for each admitted one.</summary>
    private List<WriteResult?> Admit(List<ClientRequest> batch, Turn? turn)
    {
        var (root, tenants) = (_services.Store.LocalState, _services.Store.Tenants);
        var refusals = batch.ConvertAll(request => TreeAdmission.Check(root, request, User, tenants.Quotas, turn));
        if (turn is not null)
        {
            var refused = refusals.Count(static refusal => refusal is not null);
            turn.Measured = refused == 0 ? TimeSpan.Zero : turn.Weight + RequestWeight.OfRefusal;
            tenants.Scheduler.Count(TenantOf(batch[0]), requests: batch.Count - 1, refused);
        }

        return refusals;
    }
}
