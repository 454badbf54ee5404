using Kv.Actors.State;

namespace Kv.Gateway.Consul;

/// <summary>The health of nodes, on which sessions depend.</summary>
internal interface IConsulHealth
{
    /// <summary>Whether there is a node of this name.</summary>
    bool HasNode(StoreRoot root, string node);

    /// <summary>The state of one of its checks, such as <c>passing</c>; null if it has none of this id.</summary>
    string? StateOf(StoreRoot root, string node, string check);
}
