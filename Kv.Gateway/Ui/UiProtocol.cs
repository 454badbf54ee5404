using Kv.Gateway.Diagnosis;
using Kv.Gateway.Http;

namespace Kv.Gateway.Ui;

/// <summary>Serves the web UI under <c>/ui/</c> on the client port.</summary>
/// <param name="context">The member's shared services.</param>
/// <param name="diagnosis">Provides the members' reports and the findings.</param>
/// <param name="calls">Serves the calls under <c>/v3/</c> through which the web UI makes changes.</param>
/// <param name="inventory">Reads the services, sessions and locks that the web UI lists.</param>
/// <param name="tree">Reads the tree of nodes.</param>
internal sealed class UiProtocol(ProtocolContext context, DiagnosisProtocol diagnosis, RequestDelegate calls, IInventory inventory, INodeTree tree) : IProtocol
{
    private readonly UiPages _pages = new(new UiSetup
    {
        Node = context.Node,
        FindInsight = () => context.Insight,
        Reports = diagnosis.Reports,
        Diagnosis = diagnosis.Cluster,
        Inventory = inventory,
        Tree = tree,
        Authenticator = () => context.Authenticator,
        Calls = calls,
        Clock = context.Clock,
    });

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes => _pages.Routes;

    /// <inheritdoc/>
    public void OnNodeStarted() => _pages.Start();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _pages.DisposeAsync();
}
