using Microsoft.Extensions.Logging;

namespace Kv.Client.Hosting;

/// <summary>Log lines of the services that run in a host. Their ids continue from those of <see cref="Connections.Log"/>.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(40, LogLevel.Information, "This process is registered as an instance of {Service}: {Address}")]
    public static partial void Registered(this ILogger log, string service, string address);

    [LoggerMessage(
        42, LogLevel.Warning,
        "This process is still listed as an instance of {Service}, because no server answered in time; the registration expires after {Ttl}")]
    public static partial void StillRegistered(this ILogger log, string service, TimeSpan ttl);

    [LoggerMessage(43, LogLevel.Debug, "This process could not be registered as an instance of {Service} again; trying again in {Pause}: {Reason}")]
    public static partial void RegistrationFailedAgain(this ILogger log, string service, TimeSpan pause, string reason);

    [LoggerMessage(44, LogLevel.Warning, "The leader's work of {Election} has ended by itself; standing for election again in {Pause}")]
    public static partial void LeaderReturned(this ILogger log, string election, TimeSpan pause);

    [LoggerMessage(45, LogLevel.Debug, "This process could not stand for election in {Election} again; trying again in {Pause}: {Reason}")]
    public static partial void ElectionFailedAgain(this ILogger log, string election, TimeSpan pause, string reason);

    [LoggerMessage(46, LogLevel.Information, "The settings of the client {Client} have changed and are in use")]
    public static partial void OptionsTaken(this ILogger log, string client);

    [LoggerMessage(47, LogLevel.Error, "The changed settings of the client {Client} cannot be used, so the previous settings stay in use: {Reason}")]
    public static partial void OptionsRefused(this ILogger log, string client, string reason);
}
