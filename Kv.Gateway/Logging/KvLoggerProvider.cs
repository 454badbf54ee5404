using System.Collections.Concurrent;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>Writes the lines of Microsoft.Extensions.Logging (ASP.NET Core, this gateway) to a <see cref="LogSink"/>.</summary>
/// <remarks>
/// The caller field is the source location (<c>Log.cs:53</c>). For other libraries it is the last segment of the category plus the event id
/// (<c>KestrelServer:12</c>). The provider does not own the sink and leaves it open when disposed.
/// </remarks>
public sealed class KvLoggerProvider(LogSink sink) : ILoggerProvider
{
    private readonly ConcurrentDictionary<string, ILogger> _loggers = new(StringComparer.Ordinal);

    internal RecentWarnings Warnings => sink.Warnings;

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => _loggers.GetOrAdd(categoryName, static (name, sink) => new KvLogger(sink, name), sink);

    /// <inheritdoc/>
    public void Dispose() => _loggers.Clear();

    private sealed class KvLogger(LogSink sink, string category) : ILogger
    {
        private readonly string _source = category[(category.LastIndexOf('.') + 1)..];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None && sink.IsEnabled(Level(logLevel));

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel))
            {
                return;
            }

            var fields = new List<LogField>();
            if (state is IReadOnlyList<KeyValuePair<string, object?>> pairs)
            {
                foreach (var (name, value) in pairs)
                {
                    if (name != "{OriginalFormat}")
                    {
                        fields.Add(new LogField(name, value));
                    }
                }
            }

            var (caller, message) = state is IPlacedLine placed
                ? (placed.Caller, placed.Message)
                : (eventId.Id == 0 ? _source : $"{_source}:{eventId.Id}", formatter(state, exception));
            sink.Write(Level(logLevel), caller, message, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(fields), exception, state is not IPlacedLine);
        }

        private static KvLogLevel Level(LogLevel level) => level switch
        {
            LogLevel.Trace or LogLevel.Debug => KvLogLevel.Debug,
            LogLevel.Information => KvLogLevel.Info,
            LogLevel.Warning => KvLogLevel.Warn,
            LogLevel.Error => KvLogLevel.Error,
            _ => KvLogLevel.Fatal,
        };
    }
}
