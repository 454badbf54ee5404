using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Snapshots;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests that snapshots for clients leave space for the log. Regression: slow readers filled the disk with them.</summary>
public sealed class TemporarySnapshotsTests
{
    private readonly SimDisk _disk = new(1);
    private readonly StateMachine _machine = new(new NodeId(1), 0);
    private readonly TemporarySnapshots _snapshots;

    public TemporarySnapshotsTests()
    {
        _disk.CreateDirectory("/snap");
        _snapshots = new TemporarySnapshots(_disk, "/snap", BackgroundExecutor.Threads);
    }

    [Fact]
    public async Task Only_a_few_are_written_at_a_time_and_a_cancelled_caller_takes_no_slot()
    {
        using var mayWrite = new ManualResetEventSlim();
        var writing = Enumerable.Range(0, TemporarySnapshots.MaxWrites).Select(_ => _snapshots.CreateAsync(
            () =>
            {
                mayWrite.Wait();
                return _machine.Root;
            },
            TestContext.Current.CancellationToken)).ToList();
        using var leaving = new CancellationTokenSource();
        var (first, second) = (Create(leaving.Token), Create());
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.False(second.IsCompleted);
        mayWrite.Set();
        await using var next = await second.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
        foreach (var stream in await Task.WhenAll(writing))
        {
            await stream.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_slow_reader_delays_no_other_client()
    {
        var open = new List<Stream>();
        for (var i = 0; i <= TemporarySnapshots.MaxWrites; i++)
        {
            open.Add(await Create().WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken));
        }

        Assert.Equal(open.Count, _disk.List("/snap").Count);
        open.ForEach(static stream => stream.Dispose());
        Assert.Empty(_disk.List("/snap"));
    }

    [Fact]
    public async Task No_snapshot_is_written_that_would_leave_the_log_too_little_space()
    {
        _disk.CapacityBytes = 20_000;
        for (var i = 0; i <= TemporarySnapshots.MaxWrites; i++)
        {
            Assert.Contains("no room for a snapshot of 20480 bytes", (await Assert.ThrowsAsync<IOException>(() => Create())).Message, StringComparison.Ordinal);
        }

        _disk.CapacityBytes = 200_000;
        await using var snapshot = await Create();
        Assert.True(snapshot.Length > 0);
    }

    private Task<Stream> Create(CancellationToken cancel = default) => _snapshots.CreateAsync(() => _machine.Root, cancel);
}
