using Kv.Actors.Metrics;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Audit;

/// <summary>Writes the audit lines, which record clients' changes, to a separate file.</summary>
/// <remarks>
/// <code>
///  call ──► change applied ──► AddAsync ──► response to the client
///                                 │  at most <see cref="QueueBytes"/> are queued; calls wait while the queue is full
///                                 ▼
///                              one thread ──► file
/// </code>
/// The file is not synced, so a machine crash loses its last lines. Lines that cannot be written, for example on a full disk, are counted and reported, and the
/// service continues.
/// </remarks>
internal sealed class AuditLog : IDisposable
{
    /// <summary>Limit of queued bytes, beyond which calls wait: 4 MiB.</summary>
    public const int QueueBytes = 4 << 20;

    private readonly string _path;
    private readonly Stream _output;
    private readonly Counter _lost;
    private readonly ILogger _log;
    private readonly LogRateLimiter _reports;
    private readonly LineQueue _queue;
    private bool _isCut;                                       // the file may end in a partial line

    /// <summary>Creates a log over a stream, which it owns and closes.</summary>
    /// <param name="path">The stream's name in reports.</param>
    /// <param name="output">Takes the lines.</param>
    /// <param name="lost">Counts lines that could not be written.</param>
    /// <param name="log">For reports.</param>
    /// <param name="clock">Limits the reports.</param>
    public AuditLog(string path, Stream output, Counter lost, ILogger log, TimeProvider clock)
    {
        (_path, _output, _lost, _log, _reports) = (path, output, lost, log, new LogRateLimiter(clock, burst: 1, every: TimeSpan.FromSeconds(30)));
        _queue = new LineQueue("audit", QueueBytes, Write);
    }

    /// <summary>Opens the file that the flags name.</summary>
    /// <exception cref="IOException">It cannot be opened; the message names the flag.</exception>
    public static AuditLog Open(AuditOptions options, NodeMetrics metrics, ILogger log)
    {
        var lost = metrics.Registry.Counter("kvactors_audit_lost_lines_total", "Lines of the audit log that could not be written.");
        try
        {
            return new AuditLog(options.Path, LogSink.Open(options.Path, options.Rotation), lost, log, TimeProvider.System);
        }
        catch (IOException refused)
        {
            throw new IOException($"the audit log cannot be written: {refused.Message} (choose another file with --audit-log-path)", refused);
        }
    }

    /// <summary>Adds a line, which ends in a line feed. Completes synchronously unless the queue is full.</summary>
    public async ValueTask AddAsync(ReadOnlyMemory<byte> line)
    {
        while (_queue.Add(line.Span) is { } room)
        {
            await room.ConfigureAwait(false);
        }
    }

    /// <summary>Writes the pending lines and closes the file.</summary>
    public void Dispose()
    {
        _queue.Dispose();
        _output.Dispose();
    }

    private void Write(ReadOnlyMemory<byte> lines)
    {
        try
        {
            if (_isCut)
            {
                _output.Write("\n"u8);
            }

            _output.Write(lines.Span);
            _output.Flush();
            _isCut = false;
        }
        catch (IOException failure)
        {
            _isCut = true;
            _lost.Add(lines.Span.Count((byte)'\n'));
            if (_reports.TryTake(out _))
            {
                _log.AuditNotWritten(_path, failure.Message, _lost.Value);
            }
        }
    }
}
