using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Admission;

/// <summary>The decisions of the <see cref="RequestGate"/>, in its order. They depend only on their arguments and the settings.</summary>
internal sealed class AdmissionRules(KvSettings settings, NodeId self)
{
    /// <summary>As in the <see cref="MemoryAccount"/>, one client may take all but this part of the leases that fit.</summary>
    private const int LeaseReservePart = 16;

    /// <summary>The writes that are in progress on all members when the keys reach their limit pass it by about this part.</summary>
    private const int OvershootPart = 16;

    private const long LeastOvershootBytes = 1 << 20;

    private readonly KeyCapacity _capacity = settings.KeyCapacity;

    /// <summary>The table of exemptions. Alarms and the store's quotas and memory apply to every kind.</summary>
    public static bool Applies(Rules rule, RequesterKind kind)
    {
        var exemptions = kind switch
        {
            RequesterKind.AdapterClient => Rules.LeaseOwner | Rules.DeleteScan,
            RequesterKind.HealthCheck or RequesterKind.Extension => Rules.LeaseOwner | Rules.Tenant,
            RequesterKind.Member => Rules.LeaseOwner | Rules.Tenant | Rules.Room | Rules.Leases,
            _ => Rules.None,
        };
        return (exemptions & rule) == Rules.None;
    }

    /// <summary>Checks the caller's roles, and that a tenant's user names no lease of another tenant.</summary>
    /// <returns>As <see cref="RequestAccess.CheckProposal"/>, or <see cref="KvError.LeaseNotFound"/> if the owner of a lease is not known.</returns>
    public static KvError CheckPermissions(StoreRoot root, in Write write)
    {
        var error = write.Caller is null ? KvError.None : RequestAccess.CheckProposal(root.Auth, write.Request, write.Caller);
        if (error != KvError.None || root.Tenants.IsEmpty || !Applies(Rules.LeaseOwner, write.Requester.Kind))
        {
            return error;
        }

        var (request, user) = (write.Request, write.Requester.User);
        return request.Txn is { } txn ? CheckOwners(root, txn, user) : CheckOwner(root, request.Put?.Lease ?? request.LeaseRevoke?.ID ?? 0, user);
    }

    /// <summary>Returns the most memory that applying a write takes: its keys, and the results of its reads.</summary>
    public static long ReservationOf(MvccRoot keys, in Write write)
    {
        var shape = TxnShape.Of(write.Request.Txn);
        var readBytes = shape.Ranges > 0 ? Demand.Of(keys, write.Request).MemoryBytes : 0;
        return (Math.Max(shape.Puts, write.ModulePuts) * KeyMemory.PutBytes) + readBytes;
    }

    /// <summary>Returns the reservations that this member's writes in progress may have. The members do not know each other's.</summary>
    public long MaxReservedBytes(StoreRoot root) => Math.Max(KeyMemoryOf(root).Bytes / OvershootPart, LeastOvershootBytes) / WritersOf(root);

    public Refusal? CheckScan(Tenant? tenant, RequesterKind kind, in Demand demand)
    {
        var isLimited = tenant is not null && (demand.Puts > 0 || Applies(Rules.DeleteScan, kind));
        return isLimited && demand.ScannedKeys > settings.Tenants.MaxScanKeys ? Refusal.TenantScan : null;
    }

    /// <summary>Checks that a tenant may grow. The write that crosses a limit is accepted, so that being full is a state that every member reports.</summary>
    /// <param name="reservedBytes">The growth by this member's writes that are not applied yet.</param>
    /// <param name="isHeldByOthers">Whether the tenant is full only because of others' claims on history.</param>
    public Refusal? CheckGrowth(StoreRoot root, Tenant owner, long reservedBytes, bool isHeldByOthers)
    {
        if (owner.QuotaBytes > 0 && root.TenantSpace.BytesOf(owner) + reservedBytes >= owner.QuotaBytes)
        {
            return isHeldByOthers ? Refusal.TenantHistory : Refusal.TenantQuota;
        }

        return KeyMemoryShareOf(root, owner).IsUsedUp ? Refusal.TenantKeyMemory : null;
    }

    /// <summary>Checks the limits of the whole store, and that the caller can take the response as a <typeparamref name="T"/>.</summary>
    public Refusal? CheckStore<T>(StoreRoot root, InternalRaftRequest request)
    {
        var cost = WriteCost.Of(request);
        if (WriteAdmission.IsOverQuota(cost, root.Kv.Stats, settings.QuotaBytes))
        {
            return Refusal.Quota;
        }

        var shape = TxnShape.Of(request.Txn);
        if (cost != default && !FitsKeyMemory(root, shape.Puts))
        {
            return Refusal.KeyMemory;
        }

        if (WriteAdmission.IsOverEventQuota(cost, root.Kv.Stats, settings.EventQuotaBytes))
        {
            return Refusal.EventQuota;
        }

        if (shape.Ranges > 0 && TxnValueLimit.IsTooMuch(root.Kv, request.Txn!))
        {
            return Refusal.ComparedBytes;
        }

        var maxBytes = typeof(T) == typeof(TxnResponseEncoder) ? TxnResponseLimit.MaxEncodedBytes : settings.Memory.InProcessResponseBytes;
        var isTooLarge = shape.Lists > 0 && TxnResponseLimit.IsTooMuch(root.Kv, request.Txn!, maxBytes);
        return isTooLarge || TxnResponseLimit.IsTooMuch(root.Kv, request.DeleteRange) ? Refusal.WriteResponse : null;
    }

    /// <summary>Users and roles stay in memory, and a checkpoint or a response copies them whole.</summary>
    public Refusal? CheckAuthMemory(StoreRoot root) => root.Auth.Exceeds(KeyMemoryOf(root).Bytes / 2) ? Refusal.AuthMemory : null;

    /// <summary>Checks that a client may get another lease.</summary>
    /// <param name="owner">The tenant whose share applies; null for none.</param>
    public Refusal? CheckLease(StoreRoot root, Tenant? owner, in LeaseCounts counts)
    {
        if (owner is not null && LeaseShareOf(root, owner, counts).IsUsedUp)
        {
            return Refusal.TenantLeases;
        }

        var refusal = settings.MaxLeases is null ? Refusal.LeaseMemory : Refusal.Leases;
        return LeaseLimitOf(root).Admits(root.Kv.Stats.Leases + counts.Pending, counts.FromReserve) ? null : refusal;
    }

    /// <summary>Whether a tenant's puts are refused.</summary>
    public bool IsFull(StoreRoot root, Tenant tenant) => CheckGrowth(root, tenant, reservedBytes: 0, isHeldByOthers: false) is not null;

    public KeyMemoryLimit KeyMemoryOf(StoreRoot root) => _capacity.InCluster(root.Members, self);

    public SharedLimit LeaseLimitOf(StoreRoot root) =>
        settings.MaxLeases is { } number ? new SharedLimit(number) : new SharedLimit(KeyMemoryOf(root).MaxLeasesBeside(root.Kv.Stats), LeaseReservePart);

    public TenantShare KeyMemoryShareOf(StoreRoot root, Tenant tenant) =>
        TenantShare.OfKeyMemory(KeyMemoryOf(root), root.Kv.Stats, root.TenantSpace.MemoryBytesOf(tenant));

    public TenantShare LeaseShareOf(StoreRoot root, Tenant tenant, in LeaseCounts counts = default) =>
        TenantShare.Of(LeaseLimitOf(root).Total, root.Kv.Stats.Leases + counts.Pending, root.TenantSpace.LeasesOf(tenant) + counts.PendingOfTenant);

    private static int WritersOf(StoreRoot root) => Math.Max(1, root.Members.ServingCount);

    /// <summary>The write that crosses the limit is accepted, unless it has tens of thousands of puts, as nested transactions can.</summary>
    private bool FitsKeyMemory(StoreRoot root, long puts)
    {
        var limit = KeyMemoryOf(root);
        var freeBytes = limit.Bytes - limit.UsedBy(root.Kv.Stats);
        var putBytes = puts * KeyMemory.PutBytes;
        return freeBytes > 0 && putBytes - (freeBytes / WritersOf(root)) <= Math.Max(limit.Bytes / OvershootPart, LeastOvershootBytes);
    }

    private static KvError CheckOwners(StoreRoot root, TxnRequest txn, string user)
    {
        var errors = TxnShape.OperationsOf(txn).Select(op => CheckOwner(root, op.RequestPut?.Lease ?? 0, user)).ToList();
        return errors.Contains(KvError.PermissionDenied) ? KvError.PermissionDenied : errors.Find(static error => error != KvError.None);
    }

    /// <summary>etcd protects a lease only by its keys. A foreign key on an empty lease would keep the owner from renewing and revoking it.</summary>
    private static KvError CheckOwner(StoreRoot root, long id, string user)
    {
        if (id == 0 || root.TenantOf(user) is not { } sender)
        {
            return KvError.None;
        }

        var lease = new LeaseId(id);
        if (!root.LeaseKeys.Contains(lease))
        {
            return KvError.LeaseNotFound;
        }

        var ownerId = root.LeaseKeys.OwnerOf(lease);
        if (ownerId == 0 || ownerId == sender.Id || root.Tenants.Find(ownerId) is not { } owner)
        {
            return KvError.None;
        }

        var isPermitted = root.Auth.Users.TryGetValue(user, out var known) && (known.IsAdmin || known.Has(owner.RoleName));
        return isPermitted ? KvError.None : KvError.PermissionDenied;
    }
}
