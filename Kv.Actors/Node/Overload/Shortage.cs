namespace Kv.Actors.Overload;

/// <summary>The resource that limits a member. The names are labels of a metric.</summary>
internal enum Shortage
{
    Cpu,
    Disk,

    /// <summary>A follower waits for the leader to commit its writes.</summary>
    Leader,

    /// <summary>The leader waits for a majority.</summary>
    Followers,

    /// <summary>Responses wait for the network, or for their clients to read them.</summary>
    Network,
}
