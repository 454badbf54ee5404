namespace Kv.Gateway.Logging;

// Event ids 100-109: Consul's API.
public static partial class Log
{
    /// <summary>Logs the address of Consul's API.</summary>
    public static void ServingConsul(this ILogger log, string address) =>
        Write(log, LogLevel.Information, 100, "serving Consul's API", [("address", address)]);

    /// <summary>Warns that DNS is closed because other clients need a credential.</summary>
    public static void DnsWithoutUser(this ILogger log) =>
        Write(log, LogLevel.Warning, 109, "Consul's DNS refuses all queries, because they have no credential: set kv.consul.dns-user", []);

    /// <summary>Logs the address of Consul's DNS.</summary>
    public static void ServingDns(this ILogger log, string address) =>
        Write(log, LogLevel.Information, 106, "serving Consul's DNS", [("address", address)]);

    /// <summary>Warns that the default DNS port is in use.</summary>
    public static void NotServingDns(this ILogger log, string reason) =>
        Write(log, LogLevel.Warning, 107, "Consul's DNS is not served", [("error", reason)]);

    /// <summary>Logs a DNS packet that could not be received or sent.</summary>
    public static void DnsPacketFailed(this ILogger log, string reason) =>
        Write(log, LogLevel.Debug, 101, "a DNS client was not answered", [("error", reason)]);

    /// <summary>Logs a DNS query whose answer failed.</summary>
    public static void DnsAnswerFailed(this ILogger log, Exception failure) =>
        Write(log, LogLevel.Error, 102, "a DNS answer failed", [], failure);

    /// <summary>Logs that a service was removed because it stayed critical.</summary>
    public static void CriticalServiceRemoved(this ILogger log, string service, string id) =>
        Write(log, LogLevel.Information, 103, "removed a service that stayed critical", [("service", service), ("id", id)]);

    /// <summary>Warns that a registration added a second instance, because another machine had registered its id.</summary>
    public static void ServiceIdTaken(this ILogger log, string service, string id, string storedId) => Write(
        log, LogLevel.Warning, 108, "another machine has registered this service id; if the client's address has changed, deregister the old instance",
        [("service", service), ("id", id), ("stored-id", storedId)]);

    /// <summary>Warns that a check's result was not written and will be retried.</summary>
    public static void CheckNotWritten(this ILogger log, string check, string reason) =>
        Write(log, LogLevel.Warning, 104, "the result of a health check was not written; trying again", [("check", check), ("error", reason)]);

    /// <summary>Logs an unexpected failure while maintaining a service's health checks.</summary>
    public static void ChecksFailed(this ILogger log, Exception failure) =>
        Write(log, LogLevel.Error, 105, "failed to maintain the health checks of a service", [], failure);
}
