using System.Text.Json;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Apply;

/// <content>Applies the changes of tenants. Their limits are enforced before a request is proposed, so no write depends on them here.</content>
internal sealed partial class StateMachine
{
    private TenantSet _tenants = TenantSet.Empty;
    private TenantSpace _tenantSpace = TenantSpace.Empty;

    /// <summary>The tenant that owns the leases which the current entry grants; 0 for none.</summary>
    private int _leaseOwner;

    private static TenantChange? ReadTenantChange(string json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, TenantJson.Default.TenantChange);
        }
        catch (JsonException)
        {
            return null;                                       // the same on every member
        }
    }

    private ApplyResult ChangeTenant(InternalRaftRequest request)
    {
        if (ReadTenantChange(request.TenantChange) is not { } change)
        {
            return new ApplyResult(null, KvError.InvalidAuthMgmt);
        }

        if (change.Version != _tenants.Version || request.Header?.AuthRevision != _auth.Revision)
        {
            return new ApplyResult(null, KvError.AuthOldRevision);
        }

        var tenant = change.Tenant;
        _auth = change.Removes ? TenantPermissions.Remove(_auth, tenant) : TenantPermissions.Update(_auth, _tenants.Find(tenant.Id), tenant);
        _tenants = change.Removes ? _tenants.Without(tenant) : _tenants.With(tenant);
        _tenantSpace = _tenantSpace.For(_tenants, Store);
        _dataVersion = Math.Max(_dataVersion, DataVersion.HasTenants);
        return new ApplyResult(new EmptyResponse(), KvError.None);
    }

    private ApplyResult ReleaseHistory(HistoryRelease release)
    {
        if (_tenants.Find(release.Tenant) is not { } tenant)
        {
            return new ApplyResult(null, KvError.PermissionDenied);
        }

        if (release.Revision > Store.CurrentRevision)
        {
            return new ApplyResult(null, KvError.FutureRev);
        }

        if (release.Revision <= _tenants.CompactedBy(tenant) || Store.Skipped.EndOfLoss(release.Revision) is not null)
        {
            return new ApplyResult(null, KvError.Compacted);
        }

        _tenants = _tenants.WithCompaction(tenant, release.Revision);
        return new ApplyResult(new CompactionResponse { Header = Header() }, KvError.None);
    }

    /// <summary>Deletes a user, also from its tenant, so that a later user of the same name inherits nothing.</summary>
    private ApplyResult DeleteUser(AuthUserDeleteRequest request)
    {
        var deleted = Change(AuthChanges.Apply(_auth, request), new AuthUserDeleteResponse { Header = Header() });
        if (deleted.Error == KvError.None && _tenants.OfUser(request.Name) is { } tenant)
        {
            _tenants = _tenants.With(tenant with { Users = [.. tenant.Users.Where(user => user != request.Name)] });
        }

        return deleted;
    }

    private void RestoreTenants(EtcdMetadata metadata)
    {
        _tenants = metadata.Tenants;
        _tenantSpace = TenantSpace.Empty.For(_tenants, Store);
        foreach (var lease in metadata.Leases)
        {
            _tenantSpace.AddLeases(lease.Owner, 1);
        }
    }
}
