using Kv.Persistence.Objects;
using static System.FormattableString;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The store of a restore: it repeats each call while another store is unavailable, with exponential back-off. It owns that store.</summary>
/// <remarks>It gives up when no call has succeeded for <see cref="Patience"/>. Later calls then fail at once, so that retries do not wait again.</remarks>
internal sealed class WaitingStore(IObjectStore store, RestoreReporter reporter) : IObjectStore
{
    /// <summary>The longest outage that a restore waits out.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan _firstDelay = TimeSpan.FromMilliseconds(250), _longestDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private long? _failingSince, _reportedAt;
    private volatile string? _whyGivenUp;
    private long _downloadedBytes;

    /// <inheritdoc/>
    public string Location => store.Location;

    /// <summary>The clock and the receivers of the restore that uses this store.</summary>
    public RestoreReporter Reporter => reporter;

    /// <summary>The size of all objects that were read.</summary>
    public long DownloadedBytes => Interlocked.Read(ref _downloadedBytes);

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string name, CancellationToken cancel)
    {
        var content = await RepeatAsync(() => store.GetAsync(name, cancel), cancel).ConfigureAwait(false);
        Interlocked.Add(ref _downloadedBytes, content?.Length ?? 0);
        return content;
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel) =>
        RepeatAsync(() => store.ListAsync(folder, after, cancel), cancel);

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel) => RepeatAsync(() => store.ListFoldersAsync(cancel), cancel);

    /// <inheritdoc/>
    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel) => throw new NotSupportedException("A restore only reads.");

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel) => throw new NotSupportedException("A restore only reads.");

    /// <inheritdoc/>
    public void Dispose() => store.Dispose();

    private async Task<T> RepeatAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        var delay = _firstDelay;
        while (_whyGivenUp is null)
        {
            try
            {
                var result = await call().ConfigureAwait(false);
                Succeeded();
                return result;
            }
            catch (StoreUnavailableException unavailable)
            {
                cancel.ThrowIfCancellationRequested();
                Failed(unavailable);
            }

            if (_whyGivenUp is null)
            {
                // A cancelled delay would continue on the thread pool, which a simulation cannot repeat.
                await Task.Delay(delay, reporter.Clock, CancellationToken.None).WaitAsync(cancel).ConfigureAwait(false);
                delay = TimeSpan.FromTicks(Math.Min(2 * delay.Ticks, _longestDelay.Ticks));
            }
        }

        throw new StoreUnavailableException(_whyGivenUp);
    }

    private void Succeeded()
    {
        lock (_gate)
        {
            _failingSince = null;
        }
    }

    /// <summary>Reports the outage unless that was done recently, or gives up.</summary>
    private void Failed(StoreUnavailableException cause)
    {
        lock (_gate)
        {
            var now = reporter.Clock.GetTimestamp();
            _failingSince ??= now;
            var left = Patience - reporter.Clock.GetElapsedTime(_failingSince.Value, now);
            if (left <= TimeSpan.Zero)
            {
                _whyGivenUp = Invariant($"gave up after {Location} was unavailable for {Patience.TotalMinutes} minutes. Try again later: {cause.Message}");
            }
            else if (_reportedAt is not { } last || reporter.Clock.GetElapsedTime(last, now) >= _reportInterval)
            {
                _reportedAt = now;
                reporter.Waiting(Invariant($"waiting up to {Math.Ceiling(left.TotalMinutes)} min for {Location}, which is unavailable: {cause.Message}"));
            }
        }
    }
}
