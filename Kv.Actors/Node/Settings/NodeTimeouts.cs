namespace Kv.Actors.Settings;

/// <summary>When a node of the Akka cluster is suspended and evicted. Each node has its own values, and publishes them with its registration.</summary>
/// <param name="Lease">TTL of the node's short lease, in whole seconds.</param>
/// <param name="DownAfter">The time after the end of that lease at which the other nodes evict it.</param>
internal readonly record struct NodeTimeouts(TimeSpan Lease, TimeSpan DownAfter);
