using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>A check with its latest result.</summary>
/// <param name="Definition">The check as it was registered.</param>
/// <param name="Status"><c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">The target's response, or the client's note.</param>
/// <param name="Lease">The lease of a TTL check. None for other checks, and after it has expired.</param>
/// <param name="At">The time at which the result was written; null if there is no result.</param>
/// <param name="Created">The create revision of the record that has the check.</param>
/// <param name="Modified">The revision of the check's last change.</param>
internal sealed record CheckEntry(CheckDefinition Definition, string Status, string Output, LeaseId Lease, DateTimeOffset? At, long Created, long Modified);

/// <summary>A node or a service instance, with its checks.</summary>
/// <param name="Key">The key of the record.</param>
/// <param name="Checks">The record's own checks, sorted by id.</param>
/// <param name="Created">The record's create revision.</param>
/// <param name="Modified">The record's mod revision.</param>
internal abstract record CheckedEntry(string Key, CheckEntry[] Checks, long Created, long Modified)
{
    /// <summary>The node's name.</summary>
    public abstract string Node { get; }

    /// <summary>The machine that registered the instance; null if it is unknown, and for a node.</summary>
    public virtual string? Origin => null;

    /// <summary>The checks as the record defines them.</summary>
    public abstract CheckDefinition[] Definitions { get; }

    /// <summary>Whether Kv.Client registered the entry. It ends with its lease, and Consul's API cannot change it.</summary>
    public bool IsPlain => !Key.StartsWith(Common.ConsulKeys.Root, StringComparison.Ordinal);

    /// <summary>Finds one of the record's own checks. O(log n).</summary>
    public CheckEntry? Find(string id)
    {
        for (var (low, high) = (0, Checks.Length - 1); low <= high;)
        {
            var middle = (low + high) / 2;
            var order = string.CompareOrdinal(Checks[middle].Definition.Id, id);
            if (order == 0)
            {
                return Checks[middle];
            }

            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }

        return null;
    }

    /// <summary>Returns the worst status of some checks. Maintenance ranks above critical.</summary>
    public static string Worst(IEnumerable<CheckEntry> checks)
    {
        var worst = CheckDefinition.Passing;
        foreach (var check in checks)
        {
            if (check.Definition.Id == CheckDefinition.NodeMaintenance
                || check.Definition.Id.StartsWith(CheckDefinition.ServiceMaintenance, StringComparison.Ordinal))
            {
                return CheckDefinition.Maintenance;
            }

            if (check.Status == CheckDefinition.Critical || (check.Status == CheckDefinition.Warning && worst == CheckDefinition.Passing))
            {
                worst = check.Status;
            }
        }

        return worst;
    }
}

/// <summary>A node with its own checks.</summary>
internal sealed record NodeEntry(NodeRecord Record, string Key, CheckEntry[] Checks, long Created, long Modified) : CheckedEntry(Key, Checks, Created, Modified)
{
    /// <inheritdoc/>
    public override string Node => Record.Name;

    /// <inheritdoc/>
    public override CheckDefinition[] Definitions => Record.Checks ?? [];

    /// <summary>Whether a member registered the node. Clients can report a <c>serfHealth</c> for other nodes, but not with a TTL.</summary>
    public bool IsMember => Find(CheckDefinition.Member) is { Definition.Ttl: not null };

    /// <summary>Whether the node is a running member, which can run health checks.</summary>
    public bool IsRunningMember => Find(CheckDefinition.Member) is { Definition.Ttl: not null, Status: CheckDefinition.Passing };
}

/// <summary>An instance of a service with its own checks.</summary>
internal sealed record ServiceEntry(ServiceRecord Record, string Key, CheckEntry[] Checks, long Created, long Modified)
    : CheckedEntry(Key, Checks, Created, Modified)
{
    /// <inheritdoc/>
    public override string Node => Record.Node;

    /// <inheritdoc/>
    public override string? Origin => Record.Origin;

    /// <inheritdoc/>
    public override CheckDefinition[] Definitions => Record.Checks ?? [];
}

/// <summary>An instance with its node, as health queries return it. The checks are the node's relevant checks, followed by the instance's.</summary>
internal sealed record Placed(ServiceEntry Service, NodeEntry Node, CheckEntry[] Checks)
{
    /// <summary>The worst status of the checks.</summary>
    public string Status { get; } = CheckedEntry.Worst(Checks);
}
