using System.Text.Json;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tests.State;
using Xunit;

namespace Kv.Actors.Tests.Tenants;

/// <summary>A state machine with the users ann and bob, whose tenants a test edits.</summary>
internal sealed class TenantMachine
{
    private ulong _index;

    public TenantMachine()
    {
        Apply(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "ann" } });
        Apply(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "bob" } });
    }

    public StateMachine Machine { get; private set; } = new(new NodeId(1), quotaBytes: 0);

    public StoreRoot Root => Machine.Root;

    public Tenant this[string name] => Root.Tenants.Find(name)!;

    public KvError Apply(InternalRaftRequest request, int leaseOwner = 0)
    {
        request.Header ??= new RequestHeader { AuthRevision = Root.Auth.Revision, Tenant = leaseOwner };
        var error = Machine.Apply(request).Error;
        Machine.Store.CompactStep(records: 3);                 // so that compactions overlap other changes
        Machine.Publish(++_index, appliedTerm: 1);
        return error;
    }

    public InternalRaftRequest EntryOf(TenantEdit edit)
    {
        var change = new TenantChange(Root.Tenants.Version, edit.ApplyTo(Root.Tenants), edit.Action == TenantEdit.Remove);
        var json = JsonSerializer.Serialize(change, TenantJson.Default.TenantChange);
        return new InternalRaftRequest { TenantChange = json, Header = new RequestHeader { AuthRevision = Root.Auth.Revision } };
    }

    public void Edit(TenantEdit edit)
    {
        Assert.Null(TenantRules.FindProblem(Root, edit));
        Assert.Equal(KvError.None, Apply(EntryOf(edit)));
    }

    public KvError Release(string name, long revision) =>
        Apply(new InternalRaftRequest { HistoryRelease = new HistoryRelease { Tenant = this[name].Id, Revision = revision } });

    /// <summary>Continues from a checkpoint.</summary>
    public void Restart()
    {
        var (root, buckets) = (Root, new MemoryBuckets());
        EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), buckets);
        Machine = Machine.CreateEmpty();
        Machine.Restore(buckets, root.Meta);
    }
}
