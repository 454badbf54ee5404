using Kv.Actors.Node;

namespace Kv.Gateway.Http;

/// <summary>The node of this process, for a server that is built while the node starts.</summary>
internal sealed class NodeHandle
{
    private volatile KvNode? _node;

    /// <summary>The node; null while it starts.</summary>
    public KvNode? Current => _node;

    /// <summary>The node, once it has started.</summary>
    /// <exception cref="InvalidOperationException">The node has not started yet.</exception>
    public KvNode Get() => _node ?? throw new InvalidOperationException("The node has not started yet.");

    /// <summary>Sets the node, once it has started.</summary>
    public void Set(KvNode node) => _node = node;
}
