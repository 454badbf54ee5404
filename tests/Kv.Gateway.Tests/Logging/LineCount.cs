using Kv.Gateway.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Gateway.Tests.Logging;

/// <summary>Counts log lines by their text, whatever their fields are.</summary>
public sealed class LineCount : ILoggerProvider, ILogger
{
    private readonly System.Collections.Concurrent.ConcurrentBag<string> _lines = [];

    /// <summary>How many lines with a text there were.</summary>
    public int Of(string text) => _lines.Count(line => line == text);

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _lines.Add(state is IPlacedLine line ? line.Message : formatter(state, exception));

    void IDisposable.Dispose()
    {
        // Nothing is open.
    }
}
