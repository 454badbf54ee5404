using Google.Protobuf;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Gateway.Audit;

/// <summary>Adds the changes that the store has applied to the <see cref="AuditScope"/> of their request, and notes the author of each revision.</summary>
/// <param name="keys">Returns the newest state of the keys.</param>
/// <param name="authors">Takes the authors.</param>
/// <param name="errorText">Returns the text that clients get for an error.</param>
internal sealed class ProposalRecorder(Func<MvccRoot> keys, ChangeAuthors authors, Func<KvError, string> errorText) : IProposalObserver
{
    /// <inheritdoc/>
    public Task<Outcome<TResponse>> ObserveAsync<TResponse>(InternalRaftRequest request, Func<Task<Outcome<TResponse>>> propose)
        where TResponse : class => AuditScope.Current is { } scope ? RecordAsync(scope, request, propose) : propose();

    private async Task<Outcome<TResponse>> RecordAsync<TResponse>(AuditScope scope, InternalRaftRequest request, Func<Task<Outcome<TResponse>>> propose)
        where TResponse : class
    {
        var before = keys().CurrentRevision;
        var outcome = await propose().ConfigureAwait(false);
        if (outcome.Ok)
        {
            var (changes, revision) = Applied(request, outcome.Value, before);
            scope.Add(changes, revision);
            if (revision > 0)
            {
                authors.Add(new ChangeAuthor(revision, scope.User, scope.From, IsInferred: request.LeaseRevoke is not null));
            }
        }
        else if (!StoreClient.HasAuthChanged(outcome.Error) && outcome.Error != KvError.LeaseNotFound)             // adapters retry after these errors
        {
            var error = errorText(outcome.Error);
            scope.Add(Requested(request).Select(change => change with { Error = error }), 0);
        }

        return outcome;
    }

    /// <summary>Returns the operations that had an effect, and the revision that they created; 0 if no key changed.</summary>
    private (IEnumerable<AuditChange> Changes, long Revision) Applied(InternalRaftRequest request, object response, long before)
    {
        switch (response)
        {
            case PutResponse put:
                return (Requested(request), put.Header.Revision);
            case DeleteRangeResponseEncoder delete:
                return delete.Deleted > 0 ? (Requested(request), delete.Header.Revision) : ([], 0);
            case TxnResponseEncoder encoded:
                return Applied(request, encoded.Outline, before);
            case TxnResponse txn:
                var changes = Executed(request.Txn, txn).ToList();
                return (changes, changes.Count > 0 ? txn.Header.Revision : 0);
            case LeaseRevokeResponse { Header.Revision: var revision }:
                var deleted = revision > before ? DeletedBy(new LeaseId(request.LeaseRevoke.ID), revision) : [];
                return deleted.Any() ? (Requested(request).Concat(deleted), revision) : (Requested(request), 0);
            default:
                return (Requested(request), 0);
        }
    }

    /// <summary>
    /// Finds the keys that a revocation deleted in the history, because its response does not list them. The revocation of a lease without keys creates no
    /// revision, and its response names the revision of an earlier change.
    /// </summary>
    private IEnumerable<AuditChange> DeletedBy(LeaseId lease, long revision)
    {
        var kv = keys();
        var history = kv.History;
        for (var i = history.IndexOf(revision); i < history.Count && history[i].ModRevision == revision; i++)
        {
            if (!history[i].IsTombstone || kv.Previous(history[i])?.Lease != lease)
            {
                yield break;
            }

            yield return new AuditChange("delete-range", UnsafeByteOperations.UnsafeWrap(history[i].Key), ByteString.Empty, 0);
        }
    }

    private static IEnumerable<AuditChange> Requested(InternalRaftRequest request) => request switch
    {
        { Put: { } put } => [Of(put)],
        { DeleteRange: { } delete } => [Of(delete)],
        { Txn: { } txn } => Executed(txn, null),
        { LeaseGrant: { } grant } => [new AuditChange("lease-grant", ByteString.Empty, ByteString.Empty, grant.ID)],
        { LeaseRevoke: { } revoke } => [new AuditChange("lease-revoke", ByteString.Empty, ByteString.Empty, revoke.ID)],
        _ => [],
    };

    /// <summary>Returns the puts of a transaction, and the deletes that found a key. Without a response, returns those of both branches.</summary>
    private static IEnumerable<AuditChange> Executed(TxnRequest txn, TxnResponse? response)
    {
        IEnumerable<RequestOp> operations = response is null ? txn.Success.Concat(txn.Failure) : response.Succeeded ? txn.Success : txn.Failure;
        return operations.SelectMany((operation, at) => operation switch
        {
            { RequestPut: { } put } => [Of(put)],
            { RequestDeleteRange: { } delete } when response?.Responses[at].ResponseDeleteRange.Deleted != 0 => [Of(delete)],
            { RequestTxn: { } inner } => Executed(inner, response?.Responses[at].ResponseTxn),
            _ => (IEnumerable<AuditChange>)[],
        });
    }

    private static AuditChange Of(PutRequest put) => new("put", put.Key, ByteString.Empty, put.Lease);

    private static AuditChange Of(DeleteRangeRequest delete) => new("delete-range", delete.Key, delete.RangeEnd, 0);
}
