using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>A proposed membership change; its caller gets the members as of its log entry, or the error.</summary>
internal sealed class MembershipProposal : Proposal
{
    private readonly TaskCompletionSource<Outcome<MemberSet>> _promise = new();
    private MemberSet? _members;

    /// <summary>Creates a proposal.</summary>
    /// <param name="change">The change; its id is this proposal's.</param>
    /// <param name="since">When it was made.</param>
    public MembershipProposal(ConfChange change, MonotonicTime since)
        : base(new InternalRaftRequest { Header = new RequestHeader { Id = change.Id } }, since, RaftWire.Encode(change)) => Change = change;

    public ConfChange Change { get; }

    /// <summary>Completes when the entry is applied on this member, or is known not to be.</summary>
    public Task<Outcome<MemberSet>> Answered => _promise.Task;

    /// <summary>Stores the answer until <see cref="Complete"/> delivers it; called once, by the store.</summary>
    public void Answer(MemberSet members, KvError error)
    {
        _members = members;
        Answer(response: null, error);
    }

    /// <inheritdoc/>
    public override void Complete() => _promise.TrySetResult(Error == KvError.None ? _members! : Error);

    /// <inheritdoc/>
    public override bool Fail(KvError error) => _promise.TrySetResult(error);
}
