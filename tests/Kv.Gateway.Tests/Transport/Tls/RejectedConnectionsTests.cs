using Kv.Gateway.Tls;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

public sealed class RejectedConnectionsTests
{
    [Fact]
    public void The_first_rejections_are_logged_singly_and_then_once_a_second_with_a_count()
    {
        var clock = new FakeTimeProvider();
        var lines = new List<(string Remote, long Unlogged)>();
        var rejected = new RejectedConnections((remote, _, _, _, unlogged) => lines.Add((remote, unlogged)), clock);
        for (var i = 0; i < 1000; i++)
        {
            rejected.Log($"{i}", "rubbish");
        }

        Assert.Equal(Enumerable.Range(0, 20).Select(static i => ($"{i}", 0L)), lines);
        rejected.LogCertificate("nameless", "no certificate", "", null);
        Assert.Equal(("nameless", 0L), lines[^1]);
        lines.RemoveAt(20);
        clock.Advance(TimeSpan.FromSeconds(1));
        rejected.Log("late", "rubbish");
        rejected.Log("later", "rubbish");
        Assert.Equal([("late", 980L)], lines.Skip(20));
    }
}
