using System.Collections.Concurrent;
using System.Threading.Channels;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests the waits and the progress reports of a restore, in virtual time.</summary>
public sealed class WaitingStoreTests
{
    private readonly SteppedClock _clock = new();
    private readonly ConcurrentQueue<string> _waits = new(), _progress = new();

    private RestoreReporter Reporter => new(_clock, _waits.Enqueue, _progress.Enqueue);

    [Fact]
    public async Task Outages_that_are_each_shorter_than_the_limit_are_waited_out_with_growing_delays()
    {
        var end = _clock.GetUtcNow();
        using var store = Open(() => _clock.GetUtcNow() < end ? new StoreUnavailableException("503 SlowDown") : null);
        end += TimeSpan.FromMinutes(14);
        Assert.Equal(["folder"], await _clock.RunAsync(store.ListFoldersAsync(CancellationToken.None)));
        Assert.Equal([0.25, 0.5, 1, 2, 4, 8, 10, 10], _clock.Delays.Take(8).Select(static delay => delay.TotalSeconds));
        Assert.Equal($"waiting up to 15 min for {MemoryObjectStore.Url}, which is unavailable: 503 SlowDown", _waits.First());
        Assert.InRange(_waits.Count, 20, 28);

        end += TimeSpan.FromMinutes(14);
        Assert.NotNull(await _clock.RunAsync(store.GetAsync("folder/object", CancellationToken.None)));
    }

    [Fact]
    public async Task A_download_gives_up_once_although_the_timeline_repeats_it()
    {
        using var store = Open(static () => new StoreUnavailableException("503 SlowDown"));
        var timeline = new Timeline(store, default, BackupKeys.None, BackgroundExecutor.Threads);
        var began = _clock.GetTimestamp();
        var read = timeline.ReadAsync(new BaseObject(default, default), CancellationToken.None);
        var failure = await Assert.ThrowsAsync<StoreUnavailableException>(() => _clock.RunAsync(read));
        Assert.Matches("unavailable for 15 minutes.*503 SlowDown", failure.Message);
        Assert.InRange(_clock.GetElapsedTime(began), WaitingStore.Patience, WaitingStore.Patience + TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task Wrong_credentials_are_not_waited_for()
    {
        using var store = Open(static () => new IOException("403 InvalidAccessKeyId"));
        await Assert.ThrowsAsync<IOException>(() => _clock.RunAsync(store.ListFoldersAsync(CancellationToken.None)));
        Assert.Empty(_clock.Delays);
        Assert.Empty(_waits);
    }

    [Fact]
    public async Task A_cancellation_ends_a_wait_at_once()
    {
        using var stop = new CancellationTokenSource();
        using var store = Open(static () => new StoreUnavailableException("503 SlowDown"));
        var listing = store.ListFoldersAsync(stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => listing.WaitAsync(TestCluster.Patience));
    }

    [Theory]
    [InlineData(0, 3L << 30, "downloaded 0.0 KiB of 3.0 GiB (0%), 0.0 KiB/s")]
    [InlineData(100 << 20, 400 << 20, "downloaded 100.0 MiB of 400.0 MiB (25%), 10.0 MiB/s, about 30 s left")]
    [InlineData(10 << 20, 3L << 30, "downloaded 10.0 MiB of 3.0 GiB (0%), 1.0 MiB/s, about 51 min left")]
    [InlineData(100 << 20, 90 << 20, "downloaded 100.0 MiB, 10.0 MiB/s")]
    public void Progress_has_the_bytes_the_rate_and_the_time_left(long bytes, long totalBytes, string expected) =>
        Assert.Equal(expected, DownloadProgress.Describe(bytes, totalBytes, TimeSpan.FromSeconds(10)));

    [Fact]
    public async Task A_restore_reports_its_progress_towards_the_bytes_that_it_needs_and_then_is_quiet()
    {
        await using var cluster = await BackedUpCluster.StartAsync("", "a");
        await cluster.PutAsync("a", "k", "v");
        await cluster.LoseAllAsync();
        var lastObject = cluster.Objects("/log/")[^1];
        var reader = cluster.StoreOf("reader");
        using var restore = await ContinuousRestore.FindAsync(
            MemoryObjectStore.Url, RestorePoint.Latest, owner: null, BackupKeys.None, _ => reader, BackgroundExecutor.Threads, CancellationToken.None,
            Reporter);
        reader.Before = (_, name, _) =>
        {
            _clock.Advance(name == lastObject ? DownloadProgress.Interval : TimeSpan.Zero);
            return Task.CompletedTask;
        };

        await restore.RebuildAsync(PhysicalDisk.Instance, cluster.PathOf("scratch"), CancellationToken.None);
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Matches(@"^downloaded \S+ KiB of \S+ KiB \(\d\d?%\), \S+ KiB/s, about \d+ s left$", Assert.Single(_progress));
    }

    /// <param name="failure">Returns the failure of a request; null lets it succeed.</param>
    private WaitingStore Open(Func<IOException?> failure)
    {
        var objects = new ConcurrentDictionary<string, byte[]> { ["folder/object"] = [1] };
        var store = new MemoryObjectStore(objects) { Before = (_, _, _) => failure() is { } thrown ? Task.FromException(thrown) : Task.CompletedTask };
        return new WaitingStore(store, Reporter);
    }

    /// <summary>A clock that moves only to the end of each delay.</summary>
    private sealed class SteppedClock : FakeTimeProvider
    {
        private readonly Channel<TimeSpan> _pending = Channel.CreateUnbounded<TimeSpan>();

        public List<TimeSpan> Delays { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            _pending.Writer.TryWrite(dueTime);
            return timer;
        }

        /// <summary>Ends each delay of a call until the call completes.</summary>
        public async Task<T> RunAsync<T>(Task<T> call)
        {
            while (!call.IsCompleted)
            {
                await Task.WhenAny(call, _pending.Reader.WaitToReadAsync().AsTask()).WaitAsync(TestCluster.Patience);
                if (_pending.Reader.TryRead(out var delay))
                {
                    Delays.Add(delay);
                    Advance(delay);
                }
            }

            return await call;
        }
    }
}
