using System.Buffers;
using System.Globalization;
using System.Text;
using Kv.Gateway.Config;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Logging;

/// <summary>A field of a log line.</summary>
/// <param name="Name">Lower case with dashes, as etcd's are.</param>
/// <param name="Value">Text, number, boolean, <see cref="TimeSpan"/>, an enumerable of texts, or anything with a ToString.</param>
public readonly record struct LogField(string Name, object? Value);

/// <summary>Writes log lines in one <see cref="LogFormat"/> to one or several outputs.</summary>
/// <remarks>
/// A caller formats its line and appends it to the pending buffer under a short lock; one thread writes the buffer out. When <see cref="PendingLimitBytes"/>
/// are pending, callers block, so lines are never dropped. <see cref="Dispose"/> and process exit both flush the pending lines. <code>
/// {"level":"info","ts":"2026-01-02T03:04:05.678901Z","caller":"GatewayHost:12","msg":"ready to serve client requests"}
/// 2026-01-02T03:04:05.678901Z	info	GatewayHost:12	ready to serve client requests	{"took": "1.2s"}
/// </code>
/// </remarks>
public sealed class LogSink : IDisposable
{
    /// <summary>Limit of pending bytes, beyond which callers wait for the outputs: 1 MiB.</summary>
    public const int PendingLimitBytes = 1 << 20;

    private readonly LogFormat _format;
    private readonly TimeProvider _clock;
    private readonly Stream[] _outputs;
    private readonly LineQueue _queue;
    private int _level;
    private bool _isClosed;

    /// <summary>Creates a sink over streams, which it owns and closes.</summary>
    public LogSink(KvLogLevel level, LogFormat format, TimeProvider clock, params Stream[] outputs)
    {
        _level = (int)level;
        (_format, _clock, _outputs) = (format, clock, outputs);
        _queue = new LineQueue("log", PendingLimitBytes, WriteOut);
        AppDomain.CurrentDomain.ProcessExit += AtExit;
    }

    /// <summary>Opens the outputs by name: <c>stderr</c>, <c>stdout</c>, or a file to append to (created with mode 0600).</summary>
    /// <exception cref="IOException">A file cannot be opened.</exception>
    public static LogSink Open(KvLogLevel level, LogFormat format, IEnumerable<string> outputs, LogRotation? rotation = null) =>
        new(level, format, TimeProvider.System, [.. outputs.Select(output => Open(output, rotation))]);

    /// <summary>Lowest level written; may be changed at any time.</summary>
    public KvLogLevel Level
    {
        get => (KvLogLevel)Volatile.Read(ref _level);
        set => Volatile.Write(ref _level, (int)value);
    }

    internal RecentWarnings Warnings { get; } = new();

    /// <summary>Whether lines of <paramref name="level"/> are written.</summary>
    public bool IsEnabled(KvLogLevel level) => (int)level >= Volatile.Read(ref _level);

    /// <summary>Writes a line if its level is enabled. From <see cref="KvLogLevel.Panic"/> up it returns when the line has reached the outputs.</summary>
    /// <param name="level">Level of the line.</param>
    /// <param name="caller">The class that logs.</param>
    /// <param name="message">Constant text; variable data goes into the fields.</param>
    /// <param name="fields">The fields, in output order.</param>
    /// <param name="exception">Written as the fields <c>error</c> and <c>stacktrace</c>.</param>
    public void Write(KvLogLevel level, string caller, string message, ReadOnlySpan<LogField> fields, Exception? exception = null) =>
        Write(level, caller, message, fields, exception, isForeign: false);

    /// <param name="isForeign">Whether an extension or a library has made the text, which may then hold values.</param>
    internal void Write(KvLogLevel level, string caller, string message, ReadOnlySpan<LogField> fields, Exception? exception, bool isForeign)
    {
        if (!IsEnabled(level))
        {
            return;
        }

        if (level >= KvLogLevel.Warn)
        {
            var keptMessage = isForeign ? "see the member's log" : message;
            var keptFields = isForeign ? [] : fields;
            Warnings.Add(level, TimeText(), caller, keptMessage, keptFields, exception);
        }

        var line = new ArrayBufferWriter<byte>(256);
        switch (_format)
        {
            case LogFormat.Prompt or LogFormat.PlainPrompt:
                ConsoleLogLine.Write(line, level, _clock.GetLocalNow(), message, fields, exception, hasColour: _format == LogFormat.Prompt);
                break;
            case LogFormat.Console:
                FormatConsole(line, level, TimeText(), caller, message, fields, exception);
                break;
            default:
                JsonLogLine.Write(line, level, TimeText(), caller, message, fields, exception);
                break;
        }

        while (_queue.Add(line.WrittenSpan) is { } room)
        {
            room.Wait();
        }

        if (level >= KvLogLevel.Panic)
        {
            Flush();
        }
    }

    /// <summary>Returns when everything written so far has reached the outputs.</summary>
    public void Flush() => _queue.Flush();

    /// <summary>Writes the pending lines and closes the outputs. Later lines are lost.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isClosed, true))
        {
            return;
        }

        AppDomain.CurrentDomain.ProcessExit -= AtExit;
        _queue.Dispose();
        foreach (var output in _outputs)
        {
            output.Dispose();
        }
    }

    private string TimeText() => _clock.GetUtcNow().ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture);

    private void AtExit(object? sender, EventArgs e) => Flush();

    private void WriteOut(ReadOnlyMemory<byte> lines)
    {
        foreach (var output in _outputs)
        {
            try
            {
                output.Write(lines.Span);
                output.Flush();
            }
            catch (IOException e)
            {
                ReportFailure(output, e);
            }
        }
    }

    /// <summary>Reports a failed output on standard error, as a full disk under a log file must not stop the node. The other outputs continue.</summary>
    private static void ReportFailure(Stream output, IOException e)
    {
        try
        {
            using var error = StandardStream.Text(StandardStream.Error(isLog: true));
            error.WriteLine($"cannot write to the log {(output as AppendingFile)?.Name}: {e.Message}");
        }
        catch (IOException)
        {
            return;                                               // stderr has failed too, so the error cannot be reported
        }
    }

    /// <summary>Opens one output: <c>stderr</c>, <c>stdout</c>, or a file to append to.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    internal static Stream Open(string output, LogRotation? rotation) => output switch
    {
        "stderr" => StandardStream.Error(isLog: true),
        "stdout" => StandardStream.Output(isLog: true),
        _ => rotation is null ? new AppendingFile(output) : new RotatingFile(output, rotation, TimeProvider.System),
    };

    private static void FormatConsole(
        ArrayBufferWriter<byte> line, KvLogLevel level, string time, string caller, string message, ReadOnlySpan<LogField> fields, Exception? exception)
    {
        var plain = message.Replace("\n", "\\n", StringComparison.Ordinal);
        line.Write(Encoding.UTF8.GetBytes($"{time}\t{JsonLogLine.NameOf(level)}\t{caller}\t{plain}"));
        if (fields.Length > 0 || exception is not null)
        {
            line.Write("\t"u8);
            using var json = JsonLogLine.WriterTo(line);
            json.WriteStartObject();
            JsonLogLine.WriteFields(json, fields, exception);
            json.WriteEndObject();
        }

        line.Write("\n"u8);
    }
}
