using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Apply;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Import;

/// <summary>Proposes the steps of an import for an administrator, after checking this member's limits. Thread-safe.</summary>
internal sealed class TreeImporter(StoreClient store)
{
    /// <summary>A batch is applied in one turn, so it must be small enough not to delay heartbeats.</summary>
    private const int MaxBatchBytes = 128 * 1024;

    /// <summary>Room in a log entry besides the nodes.</summary>
    private const int EnvelopeBytes = 256;

    /// <summary>The store's bytes for a node besides its encoding, as measured with short paths and small data.</summary>
    private const int StoredBytesPerNode = 64;

    private int MaxNodeBytes => store.Node.Settings.MaxRequestBytes - EnvelopeBytes;

    /// <summary>Begins an import, or returns the progress of the one with the same id.</summary>
    public Task<AdapterResult<ImportProgress>> BeginAsync(IStoreCaller caller, ImportPlan plan) => ProposeAsync(caller, view =>
    {
        if (plan.LargestBytes > MaxNodeBytes)
        {
            return new ImportError(
                $"the node {plan.LargestPath} is too large: raise --max-request-bytes on all members to at least {(long)plan.LargestBytes + EnvelopeBytes}");
        }

        var quota = store.Node.Settings.QuotaBytes;
        var importedBytes = plan.Bytes + (plan.Nodes * StoredBytesPerNode);
        var needed = view.Root.Kv.Stats.SizeBytesWithoutEvents + importedBytes;
        var exceedsQuota = quota > 0 && needed > quota;
        return TreeImport.Begin(plan.Id, plan.LastZxid, plan.Nodes, neededQuota: exceedsQuota ? needed : 0);
    });

    /// <summary>Adds a batch, if exactly <paramref name="first"/> nodes have been added.</summary>
    public Task<AdapterResult<ImportProgress>> AddAsync(IStoreCaller caller, long id, long first, byte[] batch) =>
        ProposeAsync(caller, _ => TreeImport.Nodes(id, first, batch));

    /// <summary>Lets clients connect, if all nodes have been added.</summary>
    public Task<AdapterResult<ImportProgress>> FinishAsync(IStoreCaller caller, long id) => ProposeAsync(caller, _ => TreeImport.Finish(id));

    /// <summary>Deletes the nodes of an unfinished import.</summary>
    public Task<AdapterResult<ImportProgress>> AbandonAsync(IStoreCaller caller) => ProposeAsync(caller, static _ => TreeImport.Abandon());

    private async Task<AdapterResult<ImportProgress>> ProposeAsync(IStoreCaller caller, Func<StoreView, AdapterResult<InternalRaftRequest>> plan)
    {
        var view = await store.ReadAsync(caller).ConfigureAwait(false);
        if (!view.Ok)
        {
            return view.Error;
        }

        if (!view.Value.Access.IsUnlimited)
        {
            return StoreError.PermissionDenied;
        }

        if (view.Value.Root.DataVersion < DataVersion.HasModules)
        {
            return new ImportError($"an import needs release {DataVersion.FirstReleaseOf(DataVersion.HasModules)} or later on all members");
        }

        var step = plan(view.Value);
        if (!step.Ok)
        {
            return step.Error;
        }

        var outcome = await store.ProposeOnceAsync<object>(step.Value, view.Value.Root.Auth, Requester.Member).ConfigureAwait(false);
        return outcome.Value switch
        {
            ImportProgress progress => progress with { BatchBytes = Math.Min(MaxBatchBytes, MaxNodeBytes) },
            ImportRefusal refusal => new ImportError(refusal.Message),
            _ when !outcome.Ok => outcome.Error,
            _ => new ImportError("the batch or a stored record is malformed"),
        };
    }
}
