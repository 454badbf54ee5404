using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.ZooKeeper.Import;

/// <summary>Describes a tree before it is imported.</summary>
/// <param name="Id">A hash of the nodes and the zxid. Imports with the same id write the same nodes, so they can continue each other.</param>
/// <param name="LastZxid">The highest zxid in the tree.</param>
/// <param name="Bytes">Their encoded size.</param>
/// <param name="LargestBytes">The encoded size of the largest node.</param>
/// <param name="LargestPath">The beginning of its path, for errors.</param>
internal sealed record ImportPlan(long Id, long LastZxid, long Nodes, long Bytes, int LargestBytes, string LargestPath);

/// <summary>A step that was refused, and has changed nothing.</summary>
internal sealed record ImportError(string Message) : AdapterError;
