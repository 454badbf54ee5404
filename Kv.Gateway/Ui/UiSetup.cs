using Kv.Actors.Node;
using Kv.Gateway.Auth;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>The parts of a member that the web UI uses.</summary>
internal sealed record UiSetup
{
    /// <summary>Returns the node; called only once the server has started.</summary>
    public required Func<KvNode> Node { get; init; }

    /// <summary>Returns the member's <see cref="Insight"/>; called only once the server has started.</summary>
    public required Func<MemberInsight> FindInsight { get; init; }

    /// <summary>Read access to the node's internals.</summary>
    public MemberInsight Insight => FindInsight();

    public required MemberReports Reports { get; init; }

    public required ClusterDiagnosis Diagnosis { get; init; }

    /// <summary>Reads services, sessions and their locks.</summary>
    public required IInventory Inventory { get; init; }

    /// <summary>Reads the tree of nodes and its sessions.</summary>
    public required INodeTree Tree { get; init; }

    /// <summary>Identifies the caller.</summary>
    public required Func<Authenticator> Authenticator { get; init; }

    /// <summary>Serves etcd's JSON API and the calls of an undo under <c>/v3/</c>.</summary>
    public required RequestDelegate Calls { get; init; }

    public required TimeProvider Clock { get; init; }
}
