using Kv.Actors.Model;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>A check with its newest result.</summary>
/// <param name="Definition">The check.</param>
/// <param name="Status"><c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">What was answered.</param>
/// <param name="Lease">Ends a check with a TTL; none for the others, and when it has ended.</param>
/// <param name="At">When the result was written; null without one.</param>
/// <param name="Created">Revision that wrote its record first.</param>
/// <param name="Modified">Revision of its last change.</param>
internal sealed record CheckEntry(CheckDefinition Definition, string Status, string Output, LeaseId Lease, DateTimeOffset? At, long Created, long Modified);

/// <summary>A node, or an instance of a service: either can have checks.</summary>
/// <param name="Key">Key of its record.</param>
/// <param name="Checks">Its own checks, in order of their ids.</param>
/// <param name="Created">Revision that created the record.</param>
/// <param name="Modified">Revision that changed the record last.</param>
internal abstract record CheckedEntry(string Key, CheckEntry[] Checks, long Created, long Modified)
{
    /// <summary>The node's name.</summary>
    public abstract string Node { get; }

    /// <summary>The worst of several states; maintenance before all others.</summary>
    public static string Worst(IEnumerable<CheckEntry> checks)
    {
        var worst = CheckDefinition.Passing;
        foreach (var check in checks)
        {
            if (check.Definition.Id == CheckDefinition.NodeMaintenance || check.Definition.Id.StartsWith(CheckDefinition.ServiceMaintenance, StringComparison.Ordinal))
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

    /// <summary>Whether the node is a member that runs, which can call checks.</summary>
    public bool IsRunningMember => Checks.Any(static check => check.Definition.Id == CheckDefinition.Member && check.Status == CheckDefinition.Passing);
}

/// <summary>An instance of a service with its own checks.</summary>
internal sealed record ServiceEntry(ServiceRecord Record, string Key, CheckEntry[] Checks, long Created, long Modified) : CheckedEntry(Key, Checks, Created, Modified)
{
    /// <inheritdoc/>
    public override string Node => Record.Node;
}

/// <summary>An instance with its node, as health queries return it.</summary>
/// <param name="Service">The instance.</param>
/// <param name="Node">Its node.</param>
/// <param name="Checks">Those of both that concern it, the node's first.</param>
internal sealed record Placed(ServiceEntry Service, NodeEntry Node, CheckEntry[] Checks)
{
    /// <summary>The worst state of its checks.</summary>
    public string Status { get; } = CheckedEntry.Worst(Checks);
}
