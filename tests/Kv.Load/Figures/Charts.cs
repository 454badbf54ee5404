using OxyPlot;
using OxyPlot.Annotations;
using OxyPlot.Axes;
using OxyPlot.Legends;
using OxyPlot.Series;

namespace Kv.Load.Figures;

/// <summary>Draws the charts as SVG. They have their own white background, so they read the same on light and dark pages.</summary>
internal static class Charts
{
    // Blue and orange stay distinct for colour-blind readers.
    private static readonly OxyColor Blue = OxyColor.Parse("#0072B2"), Orange = OxyColor.Parse("#D55E00"), Grid = OxyColor.Parse("#E0E0E0");

    /// <summary>Draws p99 against the offered load, with a line for each server.</summary>
    public static string UnderLoad(IReadOnlyList<LoadPoint> points)
    {
        var chart = Create("Put latency under load", "Three members. Each line ends at the first rate that the server cannot sustain.");
        foreach (var server in points.GroupBy(static point => point.Server))
        {
            var marker = chart.Series.Count == 0 ? MarkerType.Circle : MarkerType.Square;
            AddLine(chart, server.Key, server.Select(static point => new DataPoint(point.Offered, point.P99Ms)), marker);
        }

        AddAxes(chart, "Offered load, puts per second", "p99 latency, ms (log scale)", headroom: 1.5);
        return Export(chart);
    }

    /// <summary>Draws the heartbeats' p99 against the size of a Kubernetes cluster, with a line for each server.</summary>
    public static string ByNodes(IEnumerable<(string Server, int Nodes, double P99Ms)> points, int members)
    {
        var conditions = $"A model of the storage traffic, not a real cluster. Members: {members}. A line ends at the server's first fault.";
        var chart = Create("Heartbeat latency under Kubernetes' load", conditions);
        foreach (var server in points.GroupBy(static point => point.Server))
        {
            var marker = chart.Series.Count == 0 ? MarkerType.Circle : MarkerType.Square;
            AddLine(chart, server.Key, server.Select(static point => new DataPoint(point.Nodes, point.P99Ms)), marker);
        }

        AddAxes(chart, "Nodes", "p99 latency, ms (log scale)", headroom: 1.5);
        return Export(chart);
    }

    /// <summary>Draws the answers within the deadline against the offered load. Both are multiples of each server's own capacity.</summary>
    public static string Surge(IEnumerable<(string Server, double Offered, double Answered)> points, string conditions)
    {
        var chart = Create("Answers under overload", conditions);
        foreach (var server in points.GroupBy(static point => point.Server))
        {
            var marker = chart.Series.Count == 0 ? MarkerType.Circle : MarkerType.Square;
            AddLine(chart, server.Key, server.Select(static point => new DataPoint(100 * point.Offered, 100 * point.Answered)), marker);
        }

        chart.Axes.Add(new LinearAxis { Position = AxisPosition.Bottom, Title = "Offered load, % of its capacity", Minimum = 0, MaximumPadding = 0.02 });
        chart.Axes.Add(new LinearAxis
        {
            Position = AxisPosition.Left,
            Title = "Answered in time, % of its capacity",
            AxisTitleDistance = 10,
            Minimum = 0,
            MaximumPadding = 0.1,
            MajorGridlineStyle = LineStyle.Solid,
            MajorGridlineColor = Grid,
        });
        return Export(chart);
    }

    /// <summary>Draws the slowest puts against time, with a line for each server and a mark for each event.</summary>
    public static string OverTime(IReadOnlyList<Timeline> timelines)
    {
        var conditions = $"Three members, {LatencyOverTime.KeyCount:N0} keys of {LatencyOverTime.ValueBytes / 1024} KiB, "
            + $"{LatencyOverTime.PutsPerSecond:N0} puts per second. A put moves to the next member after {LatencyOverTime.AttemptLimitMs} ms.";
        var chart = Create("Put latency through maintenance and the loss of the leader", conditions);
        foreach (var timeline in timelines)
        {
            var points = timeline.SlowestPerInterval().Select(static point => new DataPoint(point.Seconds, point.Milliseconds));
            AddLine(chart, timeline.Server, points, MarkerType.None);
        }

        foreach (var (label, seconds) in Marks(timelines))
        {
            chart.Annotations.Add(new LineAnnotation
            {
                Type = LineAnnotationType.Vertical,
                X = seconds,
                Color = OxyColors.Gray,
                Layer = AnnotationLayer.BelowSeries,
                Text = label,
                FontSize = 12,
                TextMargin = 6,
                TextVerticalAlignment = VerticalAlignment.Bottom,
            });
        }

        AddAxes(chart, "Time at which the put was due, s", $"Slowest put per {Timeline.IntervalSeconds} s, ms (log scale)", headroom: 6);
        return Export(chart);
    }

    /// <summary>The servers share the mark of an event, unless it started late on one of them.</summary>
    public static IEnumerable<(string Label, double Seconds)> Marks(IReadOnlyList<Timeline> timelines)
    {
        var marks =
            from timeline in timelines
            from happened in timeline.Events
            select happened.IsLate ? ($"{timeline.Server}: {happened.Name}", happened.Start) : (happened.Name, happened.Planned);
        return marks.Distinct();
    }

    private static PlotModel Create(string title, string subtitle) => new()
    {
        Title = title,
        TitleFontSize = 16,
        Subtitle = subtitle,
        SubtitleFontSize = 12,
        DefaultFont = "Helvetica, Arial, sans-serif",
        DefaultFontSize = 13,
        Background = OxyColors.White,
        PlotAreaBorderColor = OxyColors.Gray,
        Padding = new OxyThickness(14, 14, 24, 14),
        Legends =
        {
            new Legend
            {
                LegendPlacement = LegendPlacement.Outside,
                LegendPosition = LegendPosition.TopCenter,
                LegendOrientation = LegendOrientation.Horizontal,
                LegendMargin = 0,
            },
        },
    };

    private static void AddLine(PlotModel chart, string server, IEnumerable<DataPoint> points, MarkerType marker)
    {
        var color = chart.Series.Count == 0 ? Blue : Orange;
        var line = new LineSeries { Title = server, Color = color, StrokeThickness = 1.8, MarkerType = marker, MarkerFill = color, MarkerSize = 3.5 };
        line.Points.AddRange(points);
        chart.Series.Add(line);
    }

    /// <param name="headroom">The top of the latency axis, as a multiple of the highest point.</param>
    private static void AddAxes(PlotModel chart, string xTitle, string yTitle, double headroom)
    {
        var latencies = chart.Series.Cast<LineSeries>().SelectMany(static line => line.Points, static (_, point) => point.Y).ToArray();
        chart.Axes.Add(new LinearAxis { Position = AxisPosition.Bottom, Title = xTitle, Minimum = 0, MaximumPadding = 0.02, StringFormat = "N0" });
        chart.Axes.Add(new LogarithmicAxis
        {
            Position = AxisPosition.Left,
            Title = yTitle,
            AxisTitleDistance = 10,
            Minimum = Math.Pow(10, Math.Floor(Math.Log10(latencies.Min()))),
            Maximum = latencies.Max() * headroom,
            StringFormat = "#,0.##",
            MajorGridlineStyle = LineStyle.Solid,
            MajorGridlineColor = Grid,
        });
    }

    private static string Export(PlotModel chart)
    {
        var svg = SvgExporter.ExportToString(chart, width: 800, height: 420, isDocument: false, new RoomyTextMeasurer());

        // OxyPlot draws an exception into the picture instead of throwing it.
        return chart.GetLastPlotException() is { } failure ? throw new InvalidOperationException($"Could not draw '{chart.Title}'.", failure) : svg;
    }

    /// <summary>OxyPlot measures Helvetica without line spacing. A browser may substitute a wider font, which would overlap or be clipped.</summary>
#pragma warning disable CS0618 // obsolete for writing PDF, but SvgExporter itself measures text with it
    private sealed class RoomyTextMeasurer() : PdfRenderContext(1, 1, OxyColors.White)
#pragma warning restore CS0618
    {
        public override OxySize MeasureText(string text, string fontFamily, double fontSize, double fontWeight) =>
            new((text?.Length ?? 0) * fontSize * 0.62, fontSize * 1.4);
    }
}
