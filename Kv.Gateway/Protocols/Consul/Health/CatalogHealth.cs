using Kv.Actors.State;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>The nodes and checks of the catalog, for sessions. A member that serves no Consul API is a node too, and passes.</summary>
internal sealed class CatalogHealth : IConsulHealth
{
    /// <inheritdoc/>
    public bool HasNode(StoreRoot root, string node) => IsMember(root, node) || new ServiceCatalog(root.Kv).Node(node) is not null;

    /// <inheritdoc/>
    public string? StateOf(StoreRoot root, string node, string check) =>
        new ServiceCatalog(root.Kv).Check(node, check)?.Check.Status ?? (check == CheckDefinition.Member && IsMember(root, node) ? CheckDefinition.Passing : null);

    private static bool IsMember(StoreRoot root, string node) => root.Members.All.Any(member => member.Name == node);
}
