namespace Kv.Gateway.Logging;

// Event ids 150-159: ZooKeeper's client protocol.
public static partial class Log
{
    /// <summary>Logs an address of ZooKeeper's client protocol.</summary>
    public static void ServingZooKeeper(this ILogger log, string address) =>
        Write(log, LogLevel.Information, 150, "serving ZooKeeper's client protocol", [("address", address)]);

    /// <summary>Logs a connection that the member has closed because of a fault or a limit.</summary>
    public static void ZooKeeperConnectionClosed(this ILogger log, string remote, string session, string reason, long unlogged) => Write(
        log, LogLevel.Warning, 152, "closed a ZooKeeper connection",
        [("remote-addr", remote), ("session", session), ("reason", reason), ("not-logged", unlogged)]);
}
