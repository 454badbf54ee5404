using System.Runtime.CompilerServices;
using Akka.Event;

#pragma warning disable IDE0130 // Found before Akka's methods of the same names by all code below Kv.
namespace Kv;

/// <summary>Logs from actors with the source location, and with named fields where etcd has them.</summary>
/// <remarks><code>
///  _log.Info("became {0} at term {1}", role, term)                                 msg "became leader at term 7"
///  _log.Info("finished scheduled compaction", [("compact-revision", 7)])           msg "finished scheduled compaction", compact-revision 7
/// </code></remarks>
public static class ActorLog
{
    /// <summary>Logs a debug message.</summary>
    public static void Debug(
        this ILoggingAdapter log, string format, object? a = null, object? b = null, object? c = null,
        object? d = null, object? e = null, object? f = null, object? g = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
            Write(log, LogLevel.DebugLevel, null, format, [a, b, c, d, e, f, g], [], file, line);

    /// <summary>Logs a change of state.</summary>
    public static void Info(
        this ILoggingAdapter log, string format, object? a = null, object? b = null, object? c = null,
        object? d = null, object? e = null, object? f = null, object? g = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
            Write(log, LogLevel.InfoLevel, null, format, [a, b, c, d, e, f, g], [], file, line);

    /// <summary>Logs a change of state with fields.</summary>
    public static void Info(
        this ILoggingAdapter log, string message, (string Name, object? Value)[] fields, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        Write(log, LogLevel.InfoLevel, null, message, null, fields, file, line);

    /// <summary>Logs a condition that may need an operator's attention.</summary>
    public static void Warning(
        this ILoggingAdapter log, string format, object? a = null, object? b = null, object? c = null,
        object? d = null, object? e = null, object? f = null, object? g = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
            Write(log, LogLevel.WarningLevel, null, format, [a, b, c, d, e, f, g], [], file, line);

    /// <summary>Logs a condition that may need an operator's attention, with fields.</summary>
    public static void Warning(
        this ILoggingAdapter log, string message, (string Name, object? Value)[] fields, [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
        Write(log, LogLevel.WarningLevel, null, message, null, fields, file, line);

    /// <summary>Logs a failure.</summary>
    public static void Error(
        this ILoggingAdapter log, string format, object? a = null, object? b = null, object? c = null,
        object? d = null, object? e = null, object? f = null, object? g = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
            Write(log, LogLevel.ErrorLevel, null, format, [a, b, c, d, e, f, g], [], file, line);

    /// <summary>Logs a failure and its exception.</summary>
    public static void Error(
        this ILoggingAdapter log, Exception? cause, string format, object? a = null, object? b = null, object? c = null,
        object? d = null, object? e = null, object? f = null, object? g = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0) =>
            Write(log, LogLevel.ErrorLevel, cause, format, [a, b, c, d, e, f, g], [], file, line);

    private static void Write(
        ILoggingAdapter log, LogLevel level, Exception? cause, string format, object?[]? arguments,
        (string Name, object? Value)[] fields, string file, int line)
    {
        ArgumentNullException.ThrowIfNull(log);
        if (log.IsEnabled(level))
        {
            log.Log(level, cause, new ActorLogLine(log.Formatter, format, arguments, fields, file, line));
        }
    }
}
