using System.Text.Json;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Plans the results of checks for a store that accepts only deletions, so that no check looks healthier than it is.</summary>
/// <remarks>
/// A check without a stored result is critical. The new status decides what happens:
/// <code>
///  worse than the stored one    the stored result is deleted
///  the same                     nothing; only the new output is lost
///  better                       the write is refused
/// </code></remarks>
internal static class FullStore
{
    /// <summary>Rewrites a plan without its puts. The result is an error if the plan puts anything but results that are no better.</summary>
    public static WritePlan WithoutPuts(WritePlan plan, ServiceCatalog catalog)
    {
        if (plan.Txn is not { } txn)
        {
            return plan;
        }

        var deletions = new TxnRequest { Compare = { txn.Compare } };
        foreach (var operation in txn.Success)
        {
            if (operation.RequestPut is not { } put || WorseningBy(put, catalog) is not (>= 0 and var worsening))
            {
                return StoreError.NoSpace;
            }

            if (worsening > 0)
            {
                deletions.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = put.Key } });
            }
        }

        return deletions.Success.Count > 0 ? deletions : null;
    }

    /// <returns>Positive if the new status is worse, and negative if it is better. Null if the put is not a result of an existing check.</returns>
    private static int? WorseningBy(PutRequest put, ServiceCatalog catalog)
    {
        var key = put.Key.ToStringUtf8();
        var id = CatalogKeys.Unescape(key[(key.LastIndexOf('/') + 1)..]);
        if (!key.StartsWith(CatalogKeys.States, StringComparison.Ordinal) || catalog.CheckAt(CatalogKeys.RecordOf(key), id) is not { } stored)
        {
            return null;
        }

        var result = JsonSerializer.Deserialize(put.Value.Span, CatalogJson.Default.CheckState)!;
        return RankOf(result.Status) - RankOf(stored.Status);
    }

    private static int RankOf(string status) => status switch
    {
        CheckDefinition.Passing => 0,
        CheckDefinition.Warning => 1,
        _ => 2,
    };
}
