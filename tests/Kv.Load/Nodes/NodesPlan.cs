namespace Kv.Load.Nodes;

/// <param name="Length">The time of steady load, before the list.</param>
/// <param name="Compaction">The time between two compactions.</param>
/// <param name="KillsLeader">Whether the leader is killed halfway.</param>
/// <param name="MemoryMiB">The memory limit of a single member, with its page cache; null for none.</param>
internal sealed record NodesPlan(TimeSpan Length, TimeSpan Compaction, int Members, bool KillsLeader, int? MemoryMiB, string DataRoot);
