using Akka.Actor;

namespace Kv.Actors.Node;

/// <summary>Finds the node of an actor system.</summary>
internal sealed class NodeExtension : IExtension
{
    private volatile KvNode? _node;

    /// <summary>The node; null until it has started.</summary>
    public KvNode? Node { get => _node; set => _node = value; }

    /// <summary>Returns the extension of an actor system.</summary>
    public static NodeExtension For(ActorSystem system) => (NodeExtension)system.RegisterExtension(Provider.Instance)!;

    private sealed class Provider : ExtensionIdProvider<NodeExtension>
    {
        public static readonly Provider Instance = new();

        public override NodeExtension CreateExtension(ExtendedActorSystem system) => new();
    }
}
