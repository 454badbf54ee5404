using System.Runtime.InteropServices;
using Kv.Gateway.Hosting;
using Xunit;

namespace Kv.Gateway.Tests.Hosting;

/// <summary>Tests the rules for Windows. Those for Unix are tested with real processes in <c>ParentTests</c>.</summary>
public sealed class StopSignalsTests
{
    [Fact]
    public void Ctrl_Break_on_Windows_asks_for_an_orderly_stop()
    {
        var told = new List<(string Name, bool EndsAtOnce)>();
        using var signals = new StopSignals(
            (name, endsAtOnce) =>
            {
                Assert.False(endsAtOnce);                      // throws before the test process would be ended
                told.Add((name, endsAtOnce));
            },
            isWindows: true);
        signals.EndInOrder();
        signals.Handle(new PosixSignalContext(PosixSignal.SIGQUIT));
        Assert.Equal([("interrupt", false)], told);
        Assert.True(signals.Received.IsCompleted);
    }
}
