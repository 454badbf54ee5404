using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Admission;

namespace Kv.Actors.Replication;

/// <summary>A request to replicate, with a promise of the answer. Every write enters the log as one of these.</summary>
/// <remarks>
/// <c>Proposer</c> creates one for each request of the gateway, the lessor or an extension. Completing it runs the waiter's continuation on the completing
/// thread, so do not complete large batches on an actor's thread.
/// </remarks>
internal abstract class Proposal
{
    private ReadOnlyMemory<byte> _bytes;
    private IProposalWindow? _window;

    private protected Proposal(InternalRaftRequest request, MonotonicTime since, ReadOnlyMemory<byte> bytes)
    {
        Request = request;
        Since = since;
        _bytes = bytes;
    }

    /// <summary>Its creation time; it fails once it has waited for the request timeout.</summary>
    public MonotonicTime Since { get; }

    /// <summary>The only term in which a leader may accept the proposal; 0 for any. A leader's own proposals must not outlive its term.</summary>
    public ulong RequiredTerm { get; init; }

    /// <summary>
    /// The term in which this member's Raft appended or forwarded the proposal; 0 before, and <see cref="ulong.MaxValue"/> when it is
    /// unknown whether it was applied. Used by the Raft actor alone.
    /// </summary>
    /// <remarks>
    /// No leader of another term accepts it. If it still waits when an entry of a later term is applied here, it is lost and may be proposed again.
    /// </remarks>
    internal ulong ProposedTerm { get; set; }

    /// <summary>The request's turn among the tenants, which ends with the proposal; null without one.</summary>
    public Turn? Turn { get; init; }

    /// <summary>The memory that applying it may take.</summary>
    public long ReservedBytes { get; init; }

    /// <summary>The decoded request, which this member applies without decoding it again.</summary>
    public InternalRaftRequest Request { get; }

    /// <summary>The request's id, by which this proposal is found when its entry is applied.</summary>
    public RequestId Id => new(Request.Header.Id);

    /// <summary>The request's wire bytes, encoded once, as the log stores them.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.IsEmpty ? _bytes = Request.ToByteArray() : _bytes;

    /// <summary>The error of applying the request, set by the store before <see cref="Complete"/>.</summary>
    public KvError Error { get; private set; }

    /// <summary>The response message, set when <see cref="Error"/> is none.</summary>
    public object? Response { get; private set; }

    /// <summary>The <see cref="ProposalTable.AppliedWork"/> when it entered its window.</summary>
    public TimeSpan AppliedWorkBefore { get; private set; }

    /// <summary>Takes room in a window until the caller is answered.</summary>
    public void Enter(IProposalWindow? window, TimeSpan appliedWork)
    {
        AppliedWorkBefore = appliedWork;
        _window = window;
        window?.Enter(this);
    }

    /// <summary>Frees that room. Further calls do nothing.</summary>
    public void LeaveWindow(bool isApplied) => Interlocked.Exchange(ref _window, null)?.Leave(this, isApplied);

    /// <summary>Stores the answer until <see cref="Complete"/> delivers it; called once, by the store.</summary>
    public void Answer(object? response, KvError error)
    {
        Response = response;
        Error = error;
    }

    /// <summary>Delivers the stored answer to the caller. Does nothing if the proposal has failed already.</summary>
    public abstract void Complete();

    /// <summary>Fails the proposal at once, for example because it was dropped. False when it is completed already.</summary>
    public abstract bool Fail(KvError error);
}

/// <summary>A proposal whose caller gets a response of one type.</summary>
/// <typeparam name="TResponse">The API's response message.</typeparam>
internal sealed class Proposal<TResponse> : Proposal
    where TResponse : class
{
    private readonly TaskCompletionSource<Outcome<TResponse>> _promise = new();

    /// <summary>Creates a proposal.</summary>
    /// <param name="since">The time.</param>
    /// <param name="bytes">The request's wire bytes, if they are known already.</param>
    public Proposal(InternalRaftRequest request, MonotonicTime since, ReadOnlyMemory<byte> bytes = default)
        : base(request, since, bytes)
    {
    }

    /// <summary>Completes when the entry is applied on this member, or with an error; after a time-out it may still be applied.</summary>
    public Task<Outcome<TResponse>> Answered => _promise.Task;

    /// <inheritdoc/>
    public override void Complete()
    {
        LeaveWindow(isApplied: true);
        Turn?.Dispose();
        _promise.TrySetResult(Error == KvError.None ? (TResponse)Response! : Error);
    }

    /// <inheritdoc/>
    public override bool Fail(KvError error)
    {
        LeaveWindow(isApplied: false);
        Turn?.Dispose();
        return _promise.TrySetResult(error);
    }
}
