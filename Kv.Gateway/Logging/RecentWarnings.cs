using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>The last warnings and errors of the log, without the parts that may hold a secret or a value. Thread-safe.</summary>
internal sealed class RecentWarnings
{
    private const int MaxLines = 100, MaxLineBytes = 2000;

    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>The last line of each message.</summary>
    public RepeatedEvents<string> Repeated { get; } = new(TimeProvider.System);

    public IReadOnlyList<string> Lines => [.. _lines.Select(UrlSecrets.Remove)];

    public void Add(KvLogLevel level, string time, string caller, string message, ReadOnlySpan<LogField> fields, Exception? exception)
    {
        // A password is sometimes typed in place of the user's name.
        List<LogField> kept = [.. fields];
        kept.RemoveAll(static field => field.Name is "user" or "environment-variable");
        if (exception is not null)
        {
            kept.Add(new LogField("exception", exception.GetType().Name));
        }

        var line = new ArrayBufferWriter<byte>(256);
        JsonLogLine.Write(line, level, time, caller, message, CollectionsMarshal.AsSpan(kept), exception: null);
        var text = Encoding.UTF8.GetString(line.WrittenSpan[..Math.Min(line.WrittenCount, MaxLineBytes)]).TrimEnd();
        _lines.Enqueue(text);
        Repeated.Add(message, text);
        if (_lines.Count > MaxLines)
        {
            _lines.TryDequeue(out _);
        }
    }
}
