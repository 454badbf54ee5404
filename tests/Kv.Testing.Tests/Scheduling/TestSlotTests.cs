using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Testing.Tests.Scheduling;

public sealed class TestSlotTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-slots-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_heavy_class_waits_for_its_slots_and_is_not_overtaken()
    {
        var (running, heavy, later) = (new Slots(_folder, 2, wanted: 1), new Slots(_folder, 2, wanted: 2), new Slots(_folder, 2, wanted: 1));
        await running.InitializeAsync();
        var heavyStart = heavy.InitializeAsync().AsTask();
        var laterStart = later.InitializeAsync().AsTask();
        Assert.False(heavyStart.IsCompleted);

        await running.DisposeAsync();
        await heavyStart.WaitAsync(_patience);
        Assert.False(laterStart.IsCompleted);

        await heavy.DisposeAsync();
        await laterStart.WaitAsync(_patience);
        await later.DisposeAsync();
    }

    [Fact]
    public async Task A_class_that_wants_more_slots_than_exist_takes_all()
    {
        await using var heavy = new Slots(_folder, 1, wanted: 2);
        await heavy.InitializeAsync().AsTask().WaitAsync(_patience);
    }

    [Fact]
    public async Task Every_class_runs_in_a_slot() => Assert.NotNull(await TestContext.Current.GetFixture<TestSlot>());

    private sealed class Slots(string folder, int total, int wanted) : TestSlot(folder, total, wanted);
}
