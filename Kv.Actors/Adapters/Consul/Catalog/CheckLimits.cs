using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>The limits that bound the work which one node or instance causes for health checking.</summary>
internal static class CheckLimits
{
    /// <summary>The limit of checks in one request, and of one node or instance.</summary>
    public const int MaxChecks = 1000;

    /// <summary>The shortest interval of a check, as in Consul and in 0.1.0.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    /// <summary>Refuses a plan that adds checks to a record beyond the limit. A larger record from 0.1.0 can still be updated.</summary>
    /// <param name="plan">The plan after its permission check, whose error takes precedence.</param>
    /// <param name="before">The record whose checks are kept; null for none.</param>
    /// <param name="checks">The checks of the request.</param>
    public static WritePlan Apply(WritePlan plan, CheckedEntry? before, IEnumerable<CheckDefinition> checks)
    {
        var added = plan.Error is null && before is not null ? checks.Where(check => before.Find(check.Id) is null).DistinctBy(static c => c.Id).Count() : 0;
        return added > 0 && before!.Checks.Length + added is > MaxChecks and var all
            ? ConsulError.BadRequest($"Invalid check: the node or service would have too many checks ({all} > {MaxChecks})")
            : plan;
    }
}
