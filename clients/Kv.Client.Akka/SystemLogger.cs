using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Kv.Client.Akka;

/// <summary>Passes a client's log to an actor system.</summary>
internal sealed class SystemLogger(ILoggingAdapter log) : ILogger
{
    /// <summary>Makes a client without a logger of its own log through an actor system, and returns that system's log.</summary>
    public static ILoggingAdapter Attach(KvClient client, ActorSystem system)
    {
        var log = Logging.GetLogger(system, nameof(KvClient));
        client.FallbackLog?.Use(new SystemLogger(log));
        return log;
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None && log.IsEnabled(LevelOf(logLevel));

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        log.Log(LevelOf(logLevel), exception, "{0}", formatter(state, exception));

    private static AkkaLevel LevelOf(LogLevel level) => level switch
    {
        <= LogLevel.Debug => AkkaLevel.DebugLevel,
        LogLevel.Information => AkkaLevel.InfoLevel,
        LogLevel.Warning => AkkaLevel.WarningLevel,
        _ => AkkaLevel.ErrorLevel,
    };
}
