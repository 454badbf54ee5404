using Google.Protobuf.Collections;
using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Protos.Mvccpb;
using Kv.Actors.State;

namespace Kv.Actors.Apply;

/// <summary>Applies the steps of taking over from a running etcd. <see cref="TakeoverState"/> shows their order.</summary>
/// <remarks>
/// Steps that copy or change keys name the copy that they belong to, or the revision that they follow. A step that does not match the state changes nothing. So
/// a step that is duplicated, late, or from a deposed leader is harmless, and the state alone tells the leader which step is next. After a step, the store has
/// exactly the other cluster's revisions, versions and history.
/// </remarks>
/// <param name="kv">Changed only here during a take-over: clients' writes are refused until its end (<see cref="WriteAdmission"/>).</param>
/// <param name="leases">Leases of the other side. They begin to expire when the take-over has ended.</param>
internal sealed class TakeoverApplier(KvApplier kv, LeaseTable leases)
{
    /// <summary>
    /// The TTL of a lease that is known only from a key attached to it. The other cluster's lease list supplies the real TTL before the takeover ends.
    /// </summary>
    public const long UnknownTtlSeconds = 60;

    private readonly ValueSegments _values = new();            // holds the bytes of the copied values

    /// <summary>The stage reached.</summary>
    public TakeoverState State { get; private set; } = TakeoverState.None;

    private MvccStore Store => kv.Store;

    /// <summary>Resumes from a checkpoint whose content the store has loaded.</summary>
    public void Restore(TakeoverState state)
    {
        State = state;
        if (state.Phase == TakeoverPhase.Copying)
        {
            Store.ContinueCopy();
        }
    }

    /// <summary>Applies a step.</summary>
    /// <param name="id">Number of its request; a Begin step's also names the copy that it starts.</param>
    /// <param name="auth">Users and roles, which some steps replace.</param>
    /// <returns>None, or <see cref="KvError.TakeoverOutOfStep"/> when it does not fit.</returns>
    public KvError Apply(TakeoverStep step, ulong id, ref AuthState auth)
    {
        ArgumentNullException.ThrowIfNull(step);
        switch (step.StepCase)
        {
            case TakeoverStep.StepOneofCase.Begin when State.IsActive
                ? State.Source == step.Begin.SourceCluster
                : State.Phase == TakeoverPhase.None && IsEmpty(auth):
                BeginCopy(id);                                 // the users of an earlier copy stay, and control access to this one
                State = State with { Source = step.Begin.SourceCluster };
                return KvError.None;
            case TakeoverStep.StepOneofCase.Records when IsCopy(step.Records.Copy):
                return Copy(step.Records);
            case TakeoverStep.StepOneofCase.Copied when IsCopy(step.Copied.Copy):
                Store.EndCopy(step.Copied.CompactRevision);
                auth = UsersOf(step.Copied.Users).WithLoginsOf(auth);
                State = State with { Phase = TakeoverPhase.Following };
                return KvError.None;
            case TakeoverStep.StepOneofCase.Changes when State.Phase == TakeoverPhase.Following && step.Changes.After == Store.CurrentRevision:
                Repeat(step.Changes.Events);
                return KvError.None;
            case TakeoverStep.StepOneofCase.Compaction when State.Phase == TakeoverPhase.Following:
                return Store.Compact(step.Compaction.Revision);
            case TakeoverStep.StepOneofCase.Users when State.Phase == TakeoverPhase.Following && step.Users.Revision >= auth.Revision:
                auth = UsersOf(step.Users).WithLoginsOf(auth);
                return KvError.None;
            case TakeoverStep.StepOneofCase.Leases when State.Phase == TakeoverPhase.Following:
                Load(step.Leases);
                return KvError.None;
            case TakeoverStep.StepOneofCase.Switch when State.IsActive:
                State = State with { IsSwitching = true, Failure = null };   // an administrator asks for the end of the take-over
                return KvError.None;
            case TakeoverStep.StepOneofCase.GivenUp when State.IsActive:
                State = State with { IsSwitching = false, Failure = step.GivenUp.Reason };   // the switch has failed: the other etcd remains the writer
                return KvError.None;
            case TakeoverStep.StepOneofCase.End when State.Phase == TakeoverPhase.Following && State.IsSwitching && step.End.Revision == Store.CurrentRevision:
                AttachKeys();
                State = State with { Phase = TakeoverPhase.Done, IsSwitching = false, Failure = null };
                return KvError.None;
            default:
                return KvError.TakeoverOutOfStep;
        }
    }

    /// <summary>Drops everything in order to start a new copy.</summary>
    /// <param name="id">Number of the copy that begins; 0 when no Begin step has started one yet.</param>
    private void BeginCopy(ulong id)
    {
        Store.BeginCopy();
        RemoveLeases();
        State = State with { Phase = TakeoverPhase.Copying, Copy = id };
    }

    private bool IsEmpty(AuthState auth) => Store.CurrentRevision == 1 && leases.Count == 0 && auth.Users.Count == 0 && auth.Roles.Count == 0;

    private bool IsCopy(ulong copy) => State.Phase == TakeoverPhase.Copying && State.Copy == copy;

    private KvError Copy(TakeoverRecords records)
    {
        var versions = new KeyVersion[records.Records.Count];
        for (var i = 0; i < versions.Length; i++)
        {
            if (!EtcdSchema.TryReadRecord(records.Records[i].Key.Span, records.Records[i].Value.Span, _values, out var version)
                || (i == 0 ? version.Revision <= Store.LastRecord : version.Revision <= versions[i - 1].Revision))
            {
                return KvError.TakeoverOutOfStep;
            }

            versions[i] = version;
        }

        foreach (var version in versions)
        {
            Store.Copy(version);
        }

        return KvError.None;
    }

    /// <summary>Replays whole revisions. If a result differs from the other cluster's, the content cannot be trusted, and a new copy is needed.</summary>
    private void Repeat(RepeatedField<Event> events)
    {
        for (int from = 0, to; from < events.Count; from = to)
        {
            var revision = events[from].Kv.ModRevision;
            for (to = from; to < events.Count && events[to].Kv.ModRevision == revision; to++)
            {
                Ensure(new LeaseId(events[to].Kv.Lease));
            }

            if (revision <= Store.CurrentRevision || !kv.Repeat(revision, [.. events.Skip(from).Take(to - from)]))
            {
                BeginCopy(0);
                return;
            }
        }
    }

    private void Ensure(LeaseId lease)
    {
        if (!lease.IsNone && !leases.Contains(lease))
        {
            leases.Load(new LeaseInfo(lease, UnknownTtlSeconds, RemainingSeconds: 0));
        }
    }

    private void RemoveLeases()
    {
        foreach (var lease in leases.View().InOrder())
        {
            leases.Revoke(lease.Id, out _);
        }
    }

    private void Load(TakeoverLeases told)
    {
        if (told.IsFirst)
        {
            RemoveLeases();
        }

        foreach (var lease in told.Leases)
        {
            leases.Revoke(new LeaseId(lease.Id), out _);       // it may be there already, added for a key with an unknown TTL
            leases.Load(new LeaseInfo(new LeaseId(lease.Id), lease.Ttl, lease.RemainingTtl));
        }
    }

    /// <summary>Attaches every key to its lease. Until now the other side deleted the keys of expired leases.</summary>
    private void AttachKeys()
    {
        foreach (var key in Store.Publish().Range(new RangeQuery(KeyRange.All)).Value!.Kvs)
        {
            if (!key.Lease.IsNone)
            {
                Ensure(key.Lease);
                leases.Attach(key.Lease, key.Key);
            }
        }
    }

    private static AuthState UsersOf(TakeoverUsers? users) =>
        users is null ? AuthState.Empty : AuthState.Load(users.Enabled, users.Revision, users.Users, users.Roles);
}
