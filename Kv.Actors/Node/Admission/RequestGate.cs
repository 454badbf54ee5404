using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Overload;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Admission;

/// <summary>Admits the reads and writes of every protocol and of extensions: lets them wait, applies the rules, and reports refusals. Thread-safe.</summary>
/// <remarks>
/// <code>
///  step                                                          reads   writes
///  1  permissions, and the owners of leases                              x         a protocol checks its reads itself
///  2  wait for the tenant's turn                                 x       x
///  3  the tenant's scanned keys, quota and share of key memory           x
///  4  wait for room among the requests in progress               large   x         this step handles overload
///  5  alarms, quotas, memory of keys, size of the response               x
///  6  leases: the tenant's share, then the cluster's limit               x
/// </code>
/// <see cref="AdmissionRules"/> has the decisions and the exemptions. Without tenants and without a shortage, a put passes without a lock or a wait.
/// </remarks>
internal sealed partial class RequestGate
{
    /// <summary>The very large reads that run at once. With fewer, the processors are idle whenever a response waits for its client.</summary>
    public const int ReadsPerProcessor = 3;

    private readonly NodeSetup _setup;
    private readonly PublishedState _published;
    private readonly LinearizableReader _reads;
    private readonly Func<Tenant, long, Task<Outcome<object>>> _releaseHistory;
    private readonly WriteWindow _writeWindow;
    private readonly AdmissionQueue _writeQueue;
    private readonly ReadLane _largeReads, _mediumReads;
    private readonly LeaseGrants _grants;
    private readonly Lock _quotaGate = new(), _grantGate = new();

    /// <param name="releaseHistory">Executes a tenant's Compact to a revision.</param>
    public RequestGate(RunningCore node, Func<Tenant, long, Task<Outcome<object>>> releaseHistory)
    {
        var (settings, member, shared) = (node.Setup.Settings, node.Setup.Member, node.Setup.Shared);
        _setup = node.Setup;
        _published = member.PublishedState;
        _reads = node.Reads;
        _releaseHistory = releaseHistory;
        Decisions = new AdmissionRules(settings, member.Status.Self);
        Scheduler = new TenantScheduler(settings.Tenants, shared.Clock, shared.Executor);
        _grants = new LeaseGrants(lease => Root.LeaseKeys.Contains(lease));
        _writeWindow = new WriteWindow(member.Waiting, settings.MaxWaitingProposals, settings.Memory.WaitingWriteBytes, shared.Clock)
        {
            IsOverloaded = () => _writeQueue!.IsOverloaded,
            IsMemoryFull = () => _setup.Memory.IsFull,
            FindShortage = FindWriteShortage,
            MaxReservedBytes = () => Decisions.MaxReservedBytes(Root),
        };
        _writeQueue = new AdmissionQueue(_writeWindow, 2L * settings.MaxWaitingProposals, settings.RequestTimeout, shared.Clock, shared.Executor);
        _largeReads = CreateReadLane(ReadsPerProcessor);
        _mediumReads = CreateReadLane(slotsPerProcessor: 1);
        PublishOverload();
        PublishLimits();
    }

    public AdmissionRules Decisions { get; }

    public TenantScheduler Scheduler { get; }

    public TenantQuotas Quotas { get; } = new();

    private StoreRoot Root => _published.Current;

    private long UnappliedEntries => Math.Max(0, (long)_setup.Member.Status.CommitIndex - (long)_setup.Member.Status.AppliedIndex);

    /// <summary>Whether requests take turns in a state.</summary>
    public static bool HasTurns(StoreRoot root) => !root.Tenants.IsEmpty;

    /// <summary>Waits for the turn of several writes that share a module's entry. <see cref="ReserveInBatch"/> then admits each.</summary>
    /// <returns>Null if they need no turn. They are refused if the turn has an error.</returns>
    public ValueTask<Turn?> EnterBatchAsync(Requester requester, Demand demand) => EnterAsync(Root, requester, demand.FirstKey, demand.WriteWeight);

    /// <summary>Reserves the growth of one write of a batch until the turn ends; false if it is refused.</summary>
    public bool ReserveInBatch(StoreRoot root, in Requester requester, ReadOnlySpan<Growth> growth, Turn turn)
    {
        var refusal = Reserve(root, growth, turn);
        if (refusal is not null)
        {
            Report(requester, refusal);
        }

        return refusal is null;
    }

    /// <summary>Counts a write that its adapter answers without a proposal, and delays the answer if the tenant has used up its share.</summary>
    public async ValueTask ChargeUnproposedAsync(StoreRoot root, Requester requester)
    {
        if (NeedsTurn(root, requester))
        {
            using var turn = await TakeTurnAsync(root.TenantOf(requester.User), requester, RequestWeight.OfRefusal).ConfigureAwait(false);
            turn.Measured = turn.Weight;
        }
    }

    /// <summary>Charges the part of a read that has run after its turn.</summary>
    public void Charge(StoreRoot root, string user, ReadOnlySpan<byte> firstKey, TimeSpan cost)
    {
        if (HasTurns(root))
        {
            Scheduler.Charge(root.TenantOf(user, firstKey), cost);
        }
    }

    /// <summary>Counts a renewal for its tenant. It never waits.</summary>
    public void PassRenewal(StoreRoot root, string user)
    {
        if (HasTurns(root))
        {
            Scheduler.Pass(root.TenantOf(user));
        }
    }

    /// <summary>Reports a write that the NOSPACE alarm has refused.</summary>
    public void ReportAlarm(in Requester requester)
    {
        var root = Root;
        Report(requester, Decisions.KeyMemoryOf(root).IsReachedBy(root.Kv.Stats) ? Refusal.KeyMemory : Refusal.SpaceAlarm);
    }

    private static bool NeedsTurn(StoreRoot root, in Requester requester) => HasTurns(root) && AdmissionRules.Applies(Rules.Tenant, requester.Kind);

    private async ValueTask<Turn?> EnterAsync(StoreRoot root, Requester requester, ReadOnlyMemory<byte> firstKey, TimeSpan weight)
    {
        if (!NeedsTurn(root, requester))
        {
            return null;
        }

        var turn = await TakeTurnAsync(root.TenantOf(requester.User, firstKey.Span), requester, weight).ConfigureAwait(false);
        ReportIfRefused(requester, turn);
        return turn;
    }

    private ValueTask<Turn> TakeTurnAsync(Tenant? tenant, in Requester requester, TimeSpan weight) =>
        Scheduler.TryEnter(tenant, weight, out var turn) ? ValueTask.FromResult(turn) : Scheduler.WaitAsync(turn, requester.BeginWait());

    /// <summary>Reserves space in the quotas of all owners, or of none.</summary>
    private Refusal? Reserve(StoreRoot root, ReadOnlySpan<Growth> growth, Turn turn)
    {
        using var locked = _quotaGate.EnterScope();
        foreach (var (owner, _) in growth)
        {
            if (owner is not null && Decisions.CheckGrowth(root, owner, Quotas.ReservedBy(owner), Quotas.HeldByOthers.Contains(owner.Id)) is { } refusal)
            {
                return refusal;
            }
        }

        Quotas.Reserve(growth, turn);
        return null;
    }

    private void ReportIfRefused(in Requester requester, Turn turn)
    {
        if (turn.Error == KvError.RequestTooManyRequests)
        {
            Report(requester, turn.Waiter is null ? Refusal.TenantQueue : Refusal.TenantWait);
        }
    }

    private void Report(in Requester requester, Refusal refusal) => _setup.Refusals.Report(refusal.Limit, refusal.Setting, requester.Name);

    private void PublishLimits()
    {
        var (refusals, settings, proposals) = (_setup.Refusals, _setup.Settings, _setup.Member.Waiting);
        refusals.Publish(Refusal.Proposals.Limit, () => proposals.Count, () => settings.MaxWaitingProposals);
        refusals.Publish(Refusal.ProposalBytes.Limit, () => proposals.Bytes, () => settings.Memory.WaitingWriteBytes);
        refusals.Publish(Refusal.QueuedWrites.Limit, () => _writeQueue.Count, () => _writeQueue.Limit);
        refusals.Publish(Refusal.QueuedReads.Limit, () => Math.Max(_largeReads.Queue.Count, _mediumReads.Queue.Count), () => _largeReads.Queue.Limit);
        refusals.Publish(Refusal.UnappliedEntries.Limit, () => UnappliedEntries, static () => Limits.MaxApplyGap);
        refusals.Publish(Refusal.Quota.Limit, () => Root.Kv.Stats.SizeBytesWithoutEvents, () => Math.Max(0, settings.QuotaBytes));
        refusals.Publish(Refusal.KeyMemory.Limit, () => Decisions.KeyMemoryOf(Root).UsedBy(Root.Kv.Stats), () => Decisions.KeyMemoryOf(Root).Bytes);
        refusals.Publish(Refusal.EventQuota.Limit, () => Root.Kv.Stats.EventBytes, () => settings.EventQuotaBytes);
        refusals.Publish(Refusal.Leases.Limit, () => Root.Kv.Stats.Leases, () => Decisions.LeaseLimitOf(Root).Total);
        foreach (var refusal in Refusal.WithoutUse)
        {
            _setup.Shared.Metrics.LimitRefusals.With(refusal.Limit);
        }
    }
}
