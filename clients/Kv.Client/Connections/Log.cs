using Microsoft.Extensions.Logging;

namespace Kv.Client.Connections;

/// <summary>
/// The client's log lines. They hold addresses, ids and revisions, never values, passwords or tokens. Leases are in hex, as etcdctl prints them.
/// </summary>
internal static partial class Log
{
    [LoggerMessage(1, LogLevel.Warning, "{Endpoint} did not answer ({Reason}); switching to {Next}")]
    public static partial void WentOn(this ILogger log, Uri endpoint, string reason, Uri next);

    [LoggerMessage(2, LogLevel.Warning, "The watch of {Range} lost its stream ({Reason}) and resumes from revision {Revision}")]
    public static partial void WatchBroke(this ILogger log, KvRange range, string reason, long revision);

    [LoggerMessage(3, LogLevel.Warning, "The history after revision {Revision} is gone; the watch of {Range} reads its range again")]
    public static partial void WatchReset(this ILogger log, KvRange range, long revision);

    [LoggerMessage(4, LogLevel.Error, "Lease {Lease:x16} is lost: {Reason}")]
    public static partial void LeaseLost(this ILogger log, long lease, string reason);

    [LoggerMessage(5, LogLevel.Warning, "Lease {Lease:x16} was not renewed ({Reason}); trying again")]
    public static partial void LeaseNotRenewed(this ILogger log, long lease, string reason);

    [LoggerMessage(6, LogLevel.Warning, "Lease {Lease:x16} was not revoked ({Reason}); it will expire")]
    public static partial void LeaseNotRevoked(this ILogger log, long lease, string reason);

    [LoggerMessage(7, LogLevel.Information, "This process leads {Election}, with fencing token {FencingToken}")]
    public static partial void Leads(this ILogger log, string election, long fencingToken);

    [LoggerMessage(8, LogLevel.Information, "This process no longer leads {Election}, with fencing token {FencingToken}")]
    public static partial void LeadsNoMore(this ILogger log, string election, long fencingToken);

    [LoggerMessage(9, LogLevel.Error, "The leader's work of {Election} failed; standing for election again in {Pause}")]
    public static partial void LeaderFailed(this ILogger log, Exception failure, string election, TimeSpan pause);

    [LoggerMessage(10, LogLevel.Error, "The configuration under {Prefix} could not be watched; reloading it")]
    public static partial void ConfigurationFailed(this ILogger log, Exception failure, string prefix);

    [LoggerMessage(11, LogLevel.Error, "This process could not be registered as an instance of {Service}; trying again: {Reason}")]
    public static partial void RegistrationFailed(this ILogger log, string service, string reason);

    [LoggerMessage(13, LogLevel.Warning, "This process could not stand for election in {Election} ({Reason}); trying again")]
    public static partial void ElectionFailed(this ILogger log, string election, string reason);

    [LoggerMessage(12, LogLevel.Error, "A change listener failed to apply the changed settings under {Prefix}")]
    public static partial void SettingsRefused(this ILogger log, Exception failure, string prefix);

    [LoggerMessage(20, LogLevel.Warning, "The cluster is unreachable: none of {Endpoints} answers ({Reason}); retrying until one does")]
    public static partial void ClusterLost(this ILogger log, string endpoints, string reason);

    [LoggerMessage(21, LogLevel.Information, "The cluster is back: {Endpoint} answers after {Seconds:0.0} s")]
    public static partial void ClusterBack(this ILogger log, Uri endpoint, double seconds);

    [LoggerMessage(22, LogLevel.Warning, "No endpoint is configured; trying {Endpoint}. Set {Setting} to use other endpoints")]
    public static partial void NoEndpoint(this ILogger log, Uri endpoint, string setting);

    [LoggerMessage(23, LogLevel.Warning, "{Setting} is not a client setting. The settings are {Known}")]
    public static partial void UnknownSetting(this ILogger log, string setting, string known);

    [LoggerMessage(24, LogLevel.Warning, "The call timeout is {Timeout}. In configuration, a plain number means days: write 00:00:05 for 5 s")]
    public static partial void LongTimeout(this ILogger log, TimeSpan timeout);

    [LoggerMessage(25, LogLevel.Warning, "The setting {Setting} is not valid JSON, and is read as one string: {Reason}")]
    public static partial void InvalidJson(this ILogger log, string setting, string reason);
}
