using System.Runtime.InteropServices;
using Kv.Actors.Adapters.ZooKeeper.Authentication;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>Finds the connection's user, and takes its requests through the gate.</content>
internal sealed partial class ClientConnection
{
    private const int PingXid = -2;

    private const string TenantQueueFull = "too many requests of the client's tenant are waiting (kv.tenants.max-wait, kv.tenants.max-waiting)";

    /// <summary>The approximate size of an operation of a multi, which is weighed without being parsed.</summary>
    private const int MultiOperationBytes = 256;

    private static readonly CallReader _connections = new(
        static call => $"{((ClientConnection)call)._socket.Remote?.Address} (ZooKeeper)", static call => ((ClientConnection)call)._closed.Token)
    {
        ConnectionOf = static call => call,
    };

    private volatile bool _isWaitingForTurn;
    private volatile TreeAccess? _access;
    private int _lastReplyBytes;

    /// <summary>The user at the latest check of <see cref="Access"/>; empty if there is none.</summary>
    public string User => _access?.User ?? "";

    /// <inheritdoc/>
    public bool MayRead(string path) => Access.Allows(path);

    /// <summary>The client's permissions in this member's newest state, which no reply or notification is ahead of.</summary>
    private TreeAccess Access => _access is { } known && known.IsOf(_services.Store.LocalState) ? known : UpdateAccess();

    private Requester Requester => new(RequesterKind.AdapterClient, User, this, _connections);

    /// <summary>Returns the key that decides a request's tenant; null if the user decides.</summary>
    private byte[]? FirstKeyOf(ClientRequest request)
    {
        if (User.Length > 0)
        {
            return null;
        }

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

    private static int OperationsOf(List<ClientRequest> writes) =>
        writes.Sum(static write => write.Type == OpCode.Multi ? 1 + (write.Frame.Length / MultiOperationBytes) : 1);

    private Demand DemandOf(List<ClientRequest> writes) =>
        new(FirstKeyOf(writes[0]), Puts: OperationsOf(writes), Bytes: writes.Sum(static write => write.Frame.Length));

    /// <summary>Looks the user up again, because the client has logged in, or the users or tenants have changed.</summary>
    private TreeAccess UpdateAccess()
    {
        lock (_credentials)                                    // a tick must not overwrite the result of a login
        {
            var root = _services.Store.LocalState;
            var access = new TreeAccess(root, _credentials, _socket.CertificateName, _services.Settings.RequiresAuthentication);
            _socket.Account?.CountFor(root.TenantOf(access.User)?.Id ?? 0);
            return _access = access;
        }
    }

    private ClientUsage Usage()
    {
        lock (_services.Dispatcher.Gate)
        {
            return new ClientUsage(User, Connections: 1, _services.Dispatcher.Watches.CountOf(this));
        }
    }

    private bool NeedsTurn(ClientRequest read) =>
        read.Type is not (OpCode.Ping or OpCode.SetWatches or OpCode.SetWatches2) && RequestGate.HasTurns(_services.Store.LocalState);

    /// <summary>Answers a read in its tenant's turn.</summary>
    private async ValueTask AnswerInTurnAsync(ClientRequest request)
    {
        using var turn = await EnterReadAsync(request, isLarge: false).ConfigureAwait(false);
        if (IsClosed)
        {
            return;
        }

        var before = _output.Length;
        turn?.BeginRead();
        Answer(request);
        ChargeRead(turn, _output.Length - before);
    }

    private void ChargeRead(ReadTurn? turn, int replyBytes)
    {
        _lastReplyBytes = replyBytes;
        turn?.EndRead(keys: 1, replyBytes);
    }

    /// <summary>The size of the previous reply is the estimate for this one.</summary>
    private async ValueTask<ReadTurn?> EnterReadAsync(ClientRequest request, bool isLarge)
    {
        var demand = new Demand(FirstKeyOf(request), Bytes: _lastReplyBytes, ScannedKeys: 1) { IsLarge = isLarge };
        var turn = await WaitAtGateAsync(_services.Store.Gate.EnterReadAsync(_services.Store.LocalState, Requester, demand)).ConfigureAwait(false);
        DropIfNotAdmitted(turn?.Error);
        return turn;
    }

    /// <summary>Returns null in a cluster without turns.</summary>
    private async ValueTask<Turn?> EnterBatchAsync(List<ClientRequest> batch)
    {
        var hasTurns = RequestGate.HasTurns(_services.Store.LocalState);
        var turn = hasTurns ? await WaitAtGateAsync(_services.Store.Gate.EnterBatchAsync(Requester, DemandOf(batch))).ConfigureAwait(false) : null;
        DropIfNotAdmitted(turn?.Error);
        return turn;
    }

    /// <summary>Waits for a turn. Meanwhile it answers pings, so that the client keeps its session.</summary>
    private ValueTask<T> WaitAtGateAsync<T>(ValueTask<T> entering) =>
        entering.IsCompleted ? entering : new ValueTask<T>(AnswerPingsUntilAsync(entering.AsTask()));

    private void DropIfNotAdmitted(KvError? error)
    {
        if (error is not (null or KvError.None))
        {
            Drop(RequestGate.HasTurns(_services.Store.LocalState) ? TenantQueueFull : "too many large reads are waiting");
        }
        else if (!Access.MayUseTree)
        {
            Drop(MissingLogin);                                // its user was deleted during the wait
        }
    }

    private async Task<T> AnswerPingsUntilAsync<T>(Task<T> entering)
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
        var refusals = batch.ConvertAll(request => Admit(request, turn));
        turn?.Count(requests: batch.Count - 1, refusals.Count(static refusal => refusal is not null));
        return refusals;
    }

    private WriteResult? Admit(ClientRequest request, Turn? turn)
    {
        var root = _services.Store.LocalState;
        var demand = TreeDemand.Of(root, request, Access);
        if (demand is null || demand.IsProhibited)
        {
            return demand?.Refusal;
        }

        var hasRoom = turn is null || _services.Store.Gate.ReserveInBatch(root, Requester, CollectionsMarshal.AsSpan(demand.Growth), turn);
        return hasRoom ? null : demand.Refusal;
    }
}
