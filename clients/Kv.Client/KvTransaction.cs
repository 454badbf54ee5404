using Google.Protobuf.Collections;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;
using Kv.Client.Sessions;

namespace Kv.Client;

/// <summary>
/// Several reads and changes that are applied atomically: those of <see cref="Then"/> if all conditions are true, otherwise those of <see cref="Else"/>.
/// </summary>
/// <example><code>
/// var result = await kv.Transaction()
///     .If(KvCondition.Missing("leader"))
///     .Then(KvOperation.Put("leader", "me", lease))
///     .Else(KvOperation.Get("leader"))
///     .CommitAsync();
/// Console.WriteLine(result.Succeeded ? "I lead" : $"{result[0].Entries[0].Value} leads");
/// </code></example>
public class KvTransaction
{
    private readonly KvConnection? _connection;
    private readonly WriteSession? _session;

    internal KvTransaction(KvConnection connection, WriteSession? session) => (_connection, _session) = (connection, session);

    /// <summary>
    /// Creates a mock for unit tests, which overrides <see cref="CommitAsync"/> or <see cref="CommitOnceAsync"/>.
    /// <see cref="ToString"/> describes the transaction.
    /// </summary>
    protected KvTransaction()
    {
    }

    internal TxnRequest Request { get; } = new();

    /// <summary>Adds conditions; without any, the transaction always succeeds.</summary>
    public KvTransaction If(params ReadOnlySpan<KvCondition> conditions)
    {
        foreach (var condition in conditions)
        {
            Request.Compare.Add(condition.Proto);
        }

        return this;
    }

    /// <summary>Adds operations to execute if all conditions are true.</summary>
    public KvTransaction Then(params ReadOnlySpan<KvOperation> operations) => Add(Request.Success, operations);

    /// <summary>Adds operations to execute if a condition is false.</summary>
    public KvTransaction Else(params ReadOnlySpan<KvOperation> operations) => Add(Request.Failure, operations);

    /// <summary>Executes the transaction.</summary>
    /// <exception cref="KvException">
    /// It was refused, or no member answered; <see cref="KvUnavailableException.MayBeApplied"/> says whether it may have been applied.
    /// </exception>
    public virtual Task<KvTransactionResult> CommitAsync(CancellationToken cancellationToken = default) =>
        SendAsync(IsReadOnly(Request) ? Rpcs.GuardedTxn : Rpcs.Txn, cancellationToken);

    /// <summary>
    /// Executes the transaction exactly once. It is retried until the outcome is known, even when answers are lost, the leader changes or servers restart.
    /// </summary>
    /// <remarks>
    /// It writes an additional key under the client's own lease (<see cref="KvClientOptions.MarkerPrefix"/>). It does not return the
    /// results of its operations: read them afterwards.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the call; the transaction may still be applied.</param>
    /// <exception cref="KvUnavailableException">
    /// No server answered for a minute; <see cref="KvUnavailableException.MayBeApplied"/> says whether it may have been applied.
    /// </exception>
    /// <example><code>
    /// await kv.Transaction().Then(KvOperation.Put("orders/17", "paid")).CommitOnceAsync();
    /// </code></example>
    public virtual Task<KvOutcome> CommitOnceAsync(CancellationToken cancellationToken = default) =>
        (_session ?? throw StandIn.Exception(nameof(KvTransaction))).CommitAsync(Request, cancellationToken);

    /// <summary>Executes the transaction and retries it when the answer is lost, for transactions whose conditions make a repetition harmless.</summary>
    internal Task<KvTransactionResult> CommitRepeatablyAsync(CancellationToken cancellationToken) =>
        _connection is null ? CommitAsync(cancellationToken) : SendAsync(Rpcs.GuardedTxn, cancellationToken);

    /// <summary>Executes the transaction exactly once; at least once if the user may not write markers.</summary>
    internal async Task CommitOnceIfPermittedAsync(CancellationToken cancellationToken)
    {
        try
        {
            Task committed = _session is null ? CommitAsync(cancellationToken) : CommitOnceAsync(cancellationToken);
            await committed.ConfigureAwait(false);
        }
        catch (KvAccessDeniedException) when (_session is not null)
        {
            await CommitRepeatablyAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Executes the transaction like <see cref="CommitAsync"/>, but throws as soon as the client leaves the member, without waiting for the timeout.
    /// It is for callers that find out the outcome themselves.
    /// </summary>
    internal Task<KvTransactionResult> CommitOrAbandonAsync(CancellationToken cancellationToken = default) =>
        _connection is null ? CommitAsync(cancellationToken) : SendAsync(Rpcs.RetriedTxn, cancellationToken);

    /// <summary>The transaction as text, such as <c>if CreateRevision(leader) = 0 then Put leader = me else Get leader</c>.</summary>
    public override string ToString() => RequestText.Of(Request);

    private static bool IsReadOnly(TxnRequest transaction) => IsReadOnly(transaction.Success) && IsReadOnly(transaction.Failure);

    private static bool IsReadOnly(RepeatedField<RequestOp> branch)
    {
        for (var i = 0; i < branch.Count; i++)
        {
            if (branch[i].RequestRange is null && !(branch[i].RequestTxn is { } nested && IsReadOnly(nested)))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<KvTransactionResult> SendAsync(Rpc<TxnRequest, TxnResponse> rpc, CancellationToken cancellationToken)
    {
        var response = await (_connection ?? throw StandIn.Exception(nameof(KvTransaction))).CallAsync(rpc, Request, cancellationToken).ConfigureAwait(false);
        return new KvTransactionResult(response, response.Header.Revision);
    }

    private KvTransaction Add(RepeatedField<RequestOp> branch, ReadOnlySpan<KvOperation> operations)
    {
        foreach (var operation in operations)
        {
            branch.Add(operation.Proto);
        }

        return this;
    }
}
