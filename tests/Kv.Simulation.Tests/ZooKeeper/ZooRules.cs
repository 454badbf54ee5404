namespace Kv.Simulation.ZooKeeper;

/// <summary>The names of the checks. The first six are ZooKeeper's guarantees.</summary>
internal static class ZooRules
{
    /// <summary>Writes are atomic, durable and totally ordered by their zxids.</summary>
    public const string Writes = "atomic writes";

    /// <summary>A connection's requests take effect and are answered in order.</summary>
    public const string Order = "request order";

    /// <summary>A read shows a state that existed, a client never goes back in time, and sync catches up.</summary>
    public const string Reads = "monotonic reads";

    /// <summary>A notification arrives after the reply that set its watch, and before any reply that shows the change.</summary>
    public const string Notifications = "notification order";

    /// <summary>No session expires early, and a client that is cut off notices before its session expires.</summary>
    public const string Sessions = "session expiry";

    /// <summary>An error reply means that nothing happened.</summary>
    public const string Errors = "failed writes";

    /// <summary>A one-time watch fires for a change that happened while its client was disconnected.</summary>
    public const string Reconnects = "watches after a reconnect";

    /// <summary>There is no orphan, no wrong number of children, and no ephemeral node without a session.</summary>
    public const string Tree = "consistent tree";

    /// <summary>An abandoned session ends in bounded time once the faults are over.</summary>
    public const string Cleanup = "abandoned sessions";

    public static ViolationException Broken(string rule, string detail) => new($"{rule}: {detail}");
}
