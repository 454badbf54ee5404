using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Client.Connections;

/// <summary>The logger of a client that was given none. It is silent until a library that uses the client supplies one, such as an actor system's.</summary>
internal sealed class FallbackLogger : ILogger
{
    private volatile ILogger _target = NullLogger.Instance;

    public void Use(ILogger target) => _target = target;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => _target.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => _target.IsEnabled(logLevel);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _target.Log(logLevel, eventId, state, exception, formatter);
}
