namespace Kv.Client.Testing;

/// <summary>The state of the process that a <see cref="KvTestNode"/> stands for.</summary>
public enum KvTestNodeState
{
    /// <summary>The node runs. It may be cut off by a partition.</summary>
    Running,

    /// <summary>The node is paused.</summary>
    Paused,

    /// <summary>The node was killed.</summary>
    Killed,

    /// <summary>The node's host has stopped: the test or the application stopped it, or it was evicted.</summary>
    Exited,
}
