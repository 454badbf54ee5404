using Kv.Actors.Node;

namespace Kv.Gateway;

/// <summary>Holds the member's node, for the servers that are built while the node starts.</summary>
internal sealed class NodeHandle
{
    private volatile KvNode? _node;

    /// <summary>The node; null while it starts.</summary>
    public KvNode? Current => _node;

    /// <summary>Returns the node.</summary>
    /// <exception cref="InvalidOperationException">The node has not started yet.</exception>
    public KvNode Get() => _node ?? throw new InvalidOperationException("The node has not started yet.");

    /// <summary>Sets the node, once it has started.</summary>
    public void Set(KvNode node) => _node = node;
}
