using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Reports the progress of a download every few seconds, until it is disposed. A shorter download is not reported. Thread-safe.</summary>
internal sealed class DownloadProgress : IDisposable
{
    /// <summary>The time before the first report, and between two reports.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private const double KiB = 1 << 10, MiB = 1 << 20, GiB = 1 << 30;

    private readonly Lock _gate = new();
    private readonly WaitingStore _store;
    private readonly long _began, _bytesBefore;
    private readonly ITimer _timer;
    private long _totalBytes;
    private bool _isDisposed;

    /// <summary>Begins to count the bytes that are read from a store.</summary>
    public DownloadProgress(WaitingStore store)
    {
        _store = store;
        _began = store.Reporter.Clock.GetTimestamp();
        _bytesBefore = store.DownloadedBytes;
        _timer = store.Reporter.Clock.CreateTimer(_ => Report(), state: null, Interval, Interval);
    }

    private long Bytes => _store.DownloadedBytes - _bytesBefore;

    /// <summary>Describes a download. The rate is the average since its beginning.</summary>
    /// <param name="totalBytes">Less than <paramref name="bytes"/>, or 0, if it is unknown.</param>
    public static string Describe(long bytes, long totalBytes, TimeSpan elapsed)
    {
        var rate = bytes / elapsed.TotalSeconds;
        if (totalBytes == 0 || totalBytes < bytes)
        {
            return $"downloaded {Size(bytes)}, {Size(rate)}/s";
        }

        var left = bytes == 0 ? "" : $", about {Duration((totalBytes - bytes) / rate)} left";
        return Invariant($"downloaded {Size(bytes)} of {Size(totalBytes)} ({100 * bytes / totalBytes}%), {Size(rate)}/s{left}");
    }

    /// <summary>Sets the number of bytes that remain to be downloaded.</summary>
    public void Expect(long bytes)
    {
        lock (_gate)
        {
            _totalBytes = Bytes + bytes;
        }
    }

    /// <summary>Ends the reports. None is made after this returns.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        _timer.Dispose();
    }

    private static string Size(double bytes) => bytes switch
    {
        >= GiB => Invariant($"{bytes / GiB:F1} GiB"),
        >= MiB => Invariant($"{bytes / MiB:F1} MiB"),
        _ => Invariant($"{bytes / KiB:F1} KiB"),
    };

    private static string Duration(double seconds) => seconds < 120 ? Invariant($"{Math.Ceiling(seconds)} s") : Invariant($"{Math.Round(seconds / 60)} min");

    private void Report()
    {
        lock (_gate)
        {
            if (!_isDisposed)
            {
                _store.Reporter.Progress(Describe(Bytes, _totalBytes, _store.Reporter.Clock.GetElapsedTime(_began)));
            }
        }
    }
}
