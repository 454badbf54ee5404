using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Akka.Remote;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>
/// Akka's logger, which writes to the same <see cref="LogSink"/> as everything else. Akka creates it by the type name in
/// <c>akka.loggers</c>, so it finds the sink by the actor system's name; see <see cref="Hocon"/> and <see cref="Use"/>.
/// </summary>
/// <remarks>
/// Logs one warning when a peer goes down and one line when it is back. Akka.Remote's messages in between are logged at debug level
/// (<see cref="UnreachablePeerLogFilter"/>).
/// </remarks>
public sealed class KvLoggerActor : UntypedActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private static readonly ConcurrentDictionary<string, LogSink> _sinks = new(StringComparer.Ordinal);

    private readonly UnreachablePeerLogFilter _unreachable = new();

    /// <summary>Created by Akka.</summary>
    public KvLoggerActor()
    {
        if (RuntimeFeature.IsDynamicCodeSupported && ((ExtendedActorSystem)Context.System).Provider is not LocalActorRefProvider)
        {
            SubscribeToAssociations();
        }
    }

    /// <summary>Sets the sink of an actor system, before the system is created. Without one, lines go to standard error as JSON.</summary>
    public static void Use(string systemName, LogSink sink) => _sinks[systemName] = sink;

    /// <summary>Removes the sink of an actor system that has ended.</summary>
    public static void Forget(string systemName) => _sinks.TryRemove(systemName, out _);

    /// <summary>Creates the HOCON that installs this logger at the level of <paramref name="level"/>.</summary>
    public static string Hocon(KvLogLevel level) => $$"""
        akka {
          loggers = ["{{typeof(KvLoggerActor).FullName}}, {{typeof(KvLoggerActor).Assembly.GetName().Name}}"]
          loglevel = {{level switch
    {
        KvLogLevel.Debug => "DEBUG",
        KvLogLevel.Info => "INFO",
        KvLogLevel.Warn => "WARNING",
        _ => "ERROR",
    }}}
          stdout-loglevel = ERROR
          stdout-logger-class = "{{typeof(WithoutActor).FullName}}, {{typeof(WithoutActor).Assembly.GetName().Name}}"
        }
        """;

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InitializeLogger:
                Sender.Tell(new LoggerInitialized());
                break;
            case LogEvent logged:
                Write(logged);
                break;
            default:
                LogReconnection(message);
                break;
        }
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        base.PostStop();
    }

    /// <summary>Subscribes to Akka.Remote's association events. This is a separate method because calling it loads that assembly.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void SubscribeToAssociations() => Context.System.EventStream.Subscribe(Self, typeof(AssociatedEvent));

    // An Akka cluster may rename the system.
    private static LogSink Sink() => _sinks.GetValueOrDefault(Context.System.Name) ?? (_sinks.Values.ToList() is [var only] ? only : Fallback.Sink);

    private void LogReconnection(object message)
    {
        if (!RuntimeFeature.IsDynamicCodeSupported || message is not AssociatedEvent associated)
        {
            Unhandled(message);
            return;
        }

        var address = associated.RemoteAddress.ToString();
        if (_unreachable.IsBack(address) && Sink() is var sink && sink.IsEnabled(KvLogLevel.Info))
        {
            sink.Write(KvLogLevel.Info, nameof(AssociatedEvent), $"Association with remote system [{address}] is up again", [], null);
        }
    }

    private void Write(LogEvent logged)
    {
        var sink = Sink();
        var level = LevelOf(logged);
        if (!sink.IsEnabled(level))
        {
            return;
        }

        var text = Text(logged);
        if (level == KvLogLevel.Warn && _unreachable.IsRepeated(text))
        {
            level = KvLogLevel.Debug;
        }

        Write(sink, level, logged, text);
    }

    private static void Write(LogSink sink, KvLogLevel level, LogEvent logged, string text)
    {
        var line = logged.Message as ActorLogLine;
        var (caller, fields) = (line?.Caller ?? Caller(logged), new List<LogField>());
        foreach (var (name, value) in line?.Fields ?? [])
        {
            fields.Add(new LogField(name, value));
        }

        fields.Add(new LogField("actor", Path(logged.LogSource)));
        var cause = logged.Cause;
        if (SocketErrorIn(cause) is { } network)
        {
            fields.Add(new LogField("error", network.Message));
            cause = null;
        }

        sink.Write(level, caller, text, CollectionsMarshal.AsSpan(fields), cause, IsForeign(logged));
    }

    /// <summary>An extension can log under any name, but the native program has none.</summary>
    private static bool IsForeign(LogEvent logged) => logged.LogClass switch
    {
        _ when logged.LogSource?.Contains("extension", StringComparison.OrdinalIgnoreCase) == true => true,
        var type when type == typeof(DummyClassForStringSources) => RuntimeFeature.IsDynamicCodeSupported && logged.Message is not ActorLogLine,
        { Namespace: "Kv.Actors.Extensions" or "Kv.Actors.Clustering" } => true,
        var type => type?.Assembly.GetName().Name is not ("Kv.Actors" or "Kv.Persistence"),
    };

    private static KvLogLevel LevelOf(LogEvent logged) => logged.LogLevel() switch
    {
        Akka.Event.LogLevel.DebugLevel => KvLogLevel.Debug,
        Akka.Event.LogLevel.InfoLevel => KvLogLevel.Info,
        Akka.Event.LogLevel.WarningLevel => KvLogLevel.Warn,
        _ => KvLogLevel.Error,
    };

    /// <summary>
    /// Returns the name of the logging class. For a string source, returns its first word: <c>remoting (akka://kv)</c> gives <c>remoting</c>.
    /// </summary>
    private static string Caller(LogEvent logged) => logged.LogClass is { } type && type != typeof(DummyClassForStringSources)
        ? type.Name
        : logged.LogSource?.Split(' ')[0] ?? "akka";

    /// <summary>Finds a network error in an exception: its message is sufficient, and a stack trace would only hide it.</summary>
    private static SocketException? SocketErrorIn(Exception? cause)
    {
        while (cause is not (null or SocketException))
        {
            cause = cause.InnerException;
        }

        return (SocketException?)cause;
    }

    /// <summary>Formats the message; a template that does not fit its arguments is logged as it is.</summary>
    private static string Text(LogEvent logged)
    {
        try
        {
            return (logged.Message as ActorLogLine)?.Message ?? logged.Message?.ToString() ?? "";
        }
        catch (FormatException)
        {
            return (logged.Message as LogMessage)?.Format ?? "";
        }
    }

    /// <summary>Returns an actor's path without the system: <c>akka://kv/user/raft#12</c> is <c>/user/raft</c>.</summary>
    private static string Path(string? source)
    {
        if (source is null)
        {
            return "";
        }

        var path = source.Trim('[', ']');
        var scheme = path.IndexOf("://", StringComparison.Ordinal);
        var start = scheme < 0 ? -1 : path.IndexOf('/', scheme + 3);
        path = start < 0 ? path : path[start..];
        var incarnation = path.IndexOf('#', StringComparison.Ordinal);
        return incarnation < 0 ? path : path[..incarnation];
    }

    /// <summary>
    /// Akka's logger before the logger actor starts, and for lines still unprocessed when it stops. It replaces Akka's default, which prints plain text to
    /// standard output.
    /// </summary>
    /// <remarks>Akka creates it by the name in <see cref="Hocon"/>. Events do not name their actor system, so they go to the process's only sink.</remarks>
    public sealed class WithoutActor : MinimalLogger
    {
        /// <inheritdoc/>
        protected override void Log(object message)
        {
            if (message is LogEvent logged)
            {
                Write(_sinks.Values.FirstOrDefault() ?? Fallback.Sink, LevelOf(logged), logged, Text(logged));
            }
        }
    }

    /// <summary>The sink of actor systems that have none, created when one of them logs.</summary>
    private static class Fallback
    {
        public static readonly LogSink Sink = LogSink.Open(KvLogLevel.Info, LogFormat.Json, ["stderr"]);
    }
}
