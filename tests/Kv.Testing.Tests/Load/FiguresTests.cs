using System.Xml.Linq;
using Kv.Load.Figures;
using Kv.Load.Servers;
using Xunit;

namespace Kv.Testing.Tests.Load;

public sealed class FiguresTests
{
    private const string Report = "\nSummary:\n  Total:\t1.2003 secs.\n  Requests/sec:\t12496.8751\n\nResponse time histogram:\n";
    private static readonly ThroughputResult Writes = new(Writes: true, Members: 3, ByBenchmark: false, new(40_930, 10_134), new(30, 120), new(10, 20));
    private static readonly Timeline Run = new("a", [new(0.25, 0.5), new(0, 0.125), new(0.125, 2.125)], [new("compact", 0, 0, 1), new("kill", 2, 2.1, 2.2)]);

    [Fact]
    public void The_rate_is_read_from_the_report_of_benchmark() => Assert.Equal(12496.8751, EtcdBenchmark.ParseRate(Report));

    [Theory]
    [InlineData("")]
    [InlineData("  Requests/sec:\tNaN\n")]
    [InlineData(Report + "Error distribution:\n  [3]\tetcdserver: too many requests\n")]
    public void A_report_with_errors_or_without_a_rate_is_refused(string report) => Assert.Throws<InvalidDataException>(() => EtcdBenchmark.ParseRate(report));

    [Theory]
    [InlineData("etcd Version: 3.5.30\nGit SHA: 0", true)]
    [InlineData("etcd Version: 3.4.23\nGit SHA: 0", false)]
    [InlineData("etcd Version: 3.50.0", false)]
    [InlineData("", false)]
    public void Only_etcd_3_5_is_accepted(string version, bool accepted) => Assert.Equal(accepted, Requirements.EtcdVersionObstacle(version) is null);

    [Theory]
    [InlineData(108_250, "108,000")]
    [InlineData(9.996, "10.0")]
    [InlineData(0.25, "0.250")]
    [InlineData(double.NaN, "–")]
    public void Figures_have_three_significant_digits(double value, string text) => Assert.Equal(text, FiguresTable.Rounded(value));

    [Fact]
    public void The_table_has_both_load_programs_and_the_cpu_time_under_our_own() => Assert.Equal(
        [
            "| Writes a second, 3 members | 40,900 | 10,100 | 4.0× |",
            "| Writes a second, 3 members, with etcd's `benchmark` | 40,900 | 10,100 | 4.0× |",
            "| Server CPU time per write, 3 members | 30.0 µs | 120 µs | 0.25× |",
        ],
        FiguresTable.ThroughputRows([Writes, Writes with { ByBenchmark = true }]));

    [Fact]
    public void The_cpu_table_compares_the_sums_of_server_and_load_program() =>
        Assert.Equal("| Write, 3 members | Kv.Load | 30.0 + 10.0 | 120.0 + 20.0 | 3.5× |", FiguresTable.CpuTable([Writes]).Last());

    [Fact]
    public void A_thread_name_may_contain_spaces_and_parentheses() =>
        Assert.Equal(new ProcessStat("a (b) c", 1.5, 0.25), ProcessStat.Parse("7 (a (b) c) S 1 7 7 0 -1 0 9 9 9 9 100 50 20 5 20 0"));

    [Fact]
    public void Threads_are_summed_by_name_and_idle_ones_are_left_out()
    {
        Dictionary<string, ProcessStat> before = new() { ["1"] = new("pool", 1, 0), ["2"] = new("idle", 5, 0) };
        Dictionary<string, ProcessStat> after = new(before) { ["1"] = new("pool", 3, 0), ["3"] = new("pool", 1, 0) };
        var table = FiguresTable.ThreadTable([.. ThreadCost.Between(before, after, 1_000_000)], []);
        Assert.Equal(["| pool | 2 | 3.00 | 0.00 |"], table.Skip(2));
    }

    [Fact]
    public void A_server_at_half_the_offered_rate_is_saturated_and_its_backlog_counts_as_latency()
    {
        var point = LoadPoint.Of("a", 100, [.. Enumerable.Range(0, 100).Select(static i => new TimedPut(i / 100.0, (i + 1) / 50.0))]);
        Assert.Equal(50, point.Achieved);
        Assert.InRange(point.P99Ms, 980, 1000);
        Assert.True(point.IsSaturated);
    }

    [Fact]
    public void A_put_is_drawn_where_it_was_due() => Assert.Equal([(0.125, 2000), (0.375, 250)], Run.SlowestPerInterval());

    [Fact]
    public void A_put_in_flight_counts_for_the_event_that_delayed_it() => Assert.Equal([250, 2000], Run.Events.Select(Run.SlowestAfter));

    [Fact]
    public void A_late_event_gets_its_own_mark()
    {
        var late = Run with { Server = "b", Events = [new("compact", 0, 0, 4), new("kill", 2, 4, 4)] };
        Assert.Equal([("compact", 0), ("kill", 2), ("b: kill", 4)], Charts.Marks([Run, late]));
    }

    [Fact]
    public void The_charts_name_their_servers_and_events()
    {
        static IEnumerable<string> Texts(string svg) => XElement.Parse(svg).Descendants().Select(static element => element.Value);
        Assert.Contains("a", Texts(Charts.UnderLoad([new("a", 1000, 1000, 3), new("a", 5000, 4000, 600)])));
        Assert.Contains("compact", Texts(Charts.OverTime([Run with { Events = [new("compact", 0.2, 0.2, 1)] }])));
    }
}
