using System.Diagnostics;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Testing.Tests.Processes;

/// <summary>Runs <c>sync FILE</c>, which calls <c>fsync</c> once, or <c>fdatasync</c> with <c>--data</c>.</summary>
[SystemTier(Suite.Core)]
public sealed class SlowSyncsTests : IDisposable
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(1);
    private readonly string _file;

    public SlowSyncsTests()
    {
        Prerequisites.Require("slow-syncs");
        _file = Path.GetTempFileName();
    }

    [Theory]
    [InlineData("--")]
    [InlineData("--data")]
    public async Task A_sync_succeeds_after_the_delay(string option)
    {
        using var syncs = new SlowSyncs(TimeSpan.FromMilliseconds(100));
        var started = Stopwatch.GetTimestamp();
        await using var process = syncs.Start("sync", [option, _file], static _ => { });
        Assert.Equal(0, await process.Ended.WaitAsync(s_patience, TestContext.Current.CancellationToken));
        Assert.True(Stopwatch.GetElapsedTime(started) >= syncs.Delay);
        Assert.Equal(1, syncs.Count);
    }

    [Fact]
    public async Task Syncs_wait_side_by_side_and_other_processes_are_not_delayed()
    {
        using var syncs = new SlowSyncs(TimeSpan.FromHours(1));
        var processes = Enumerable.Range(0, 8).Select(_ => syncs.Start("sync", [_file], static _ => { })).ToList();
        Assert.True(SpinWait.SpinUntil(() => syncs.Count == processes.Count, s_patience), $"{syncs.Count} syncs have begun");
        (await Command.RunAsync("sync", [_file])).Succeeded();
        Assert.All(processes, static process => Assert.True(process.IsRunning));

        await processes[0].KillAsync();
        syncs.Delay = TimeSpan.Zero;
        var exitCodes = Task.WhenAll(processes.Skip(1).Select(static process => process.Ended));
        Assert.All(await exitCodes.WaitAsync(s_patience, TestContext.Current.CancellationToken), static code => Assert.Equal(0, code));
        processes.ForEach(static process => process.Dispose());
    }

    public void Dispose() => File.Delete(_file);
}
