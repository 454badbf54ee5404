namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>A node, optionally with a service and checks, that a client registers directly in the catalog.</summary>
/// <param name="KeepsNode">Whether an existing record of the node stays as it is (<c>SkipNodeUpdate</c>).</param>
/// <param name="Service">An instance on the node, or null.</param>
/// <param name="Checks">Checks of the node or of its instances.</param>
internal sealed record CatalogRegistration(NodeRecord Node, bool KeepsNode, ServiceRecord? Service, IReadOnlyList<ReportedCheck> Checks);

/// <summary>A check whose result the client reports itself. The service id is empty for a check of the node.</summary>
internal sealed record ReportedCheck(CheckDefinition Check, CheckState State, string ServiceId);
