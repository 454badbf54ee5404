using System.Globalization;
using System.Text;

namespace Kv.Actors.Metrics;

/// <summary>Writes metrics in Prometheus's text format, version 0.0.4. Written by hand for etcd's exact names and a fast start.</summary>
/// <remarks><code>
/// # HELP etcd_server_has_leader Whether or not a leader exists. 1 is existence, 0 is not.
/// # TYPE etcd_server_has_leader gauge
/// etcd_server_has_leader 1
/// </code></remarks>
public static class MetricsText
{
    /// <summary>The content type of the response.</summary>
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private static readonly double[] _quantiles = [0, 0.25, 0.5, 0.75, 1];

    /// <summary>Writes all metrics.</summary>
    public static string Write(MetricsRegistry registry) => Write(registry, namesTenants: true);

    /// <summary>Writes the metrics.</summary>
    /// <param name="namesTenants">False to leave out the series whose label <c>tenant</c> has a value.</param>
    internal static string Write(MetricsRegistry registry, bool namesTenants)
    {
        ArgumentNullException.ThrowIfNull(registry);
        var page = new StringBuilder(64 * 1024);
        foreach (var family in registry.Families)
        {
            Write(page, family, hiddenLabel: namesTenants ? -1 : family.Labels.ToList().IndexOf("tenant"));
        }

        return page.ToString();
    }

    private static void Write(StringBuilder page, MetricFamily family, int hiddenLabel)
    {
        var started = false;
        foreach (var (values, instrument) in family.Series())
        {
            if (hiddenLabel >= 0 && values[hiddenLabel].Length > 0)
            {
                continue;
            }

            if (!started)
            {
                page.Append("# HELP ").Append(family.Name).Append(' ').Append(Escape(family.Help, quotes: false)).Append('\n');
                page.Append("# TYPE ").Append(family.Name).Append(' ').Append(family.Kind switch
                {
                    MetricKind.Counter => "counter",
                    MetricKind.Gauge => "gauge",
                    MetricKind.Summary => "summary",
                    _ => "histogram",
                }).Append('\n');
                started = true;
            }

            switch (instrument)
            {
                case Counter counter:
                    Line(page, family, "", values, null, counter.Value.ToString(CultureInfo.InvariantCulture));
                    break;
                case Gauge gauge:
                    Line(page, family, "", values, null, Number(gauge.Value));
                    break;
                case Func<Summary> source:
                    Write(page, family, source());
                    break;
                case Histogram histogram:
                    Write(page, family, values, histogram);
                    break;
                default:
                    throw new InvalidOperationException($"{family.Name} holds a {instrument.GetType()}");
            }
        }
    }

    /// <summary>
    /// Writes a histogram. Buckets are cumulative and the count is taken from the last one, so the output is consistent while other threads record.
    /// </summary>
    private static void Write(StringBuilder page, MetricFamily family, string[] values, Histogram histogram)
    {
        long count = 0;
        for (var i = 0; i < histogram.Bounds.Length; i++)
        {
            count += histogram.InBucket(i);
            Line(page, family, "_bucket", values, Number(histogram.Bounds[i]), count.ToString(CultureInfo.InvariantCulture));
        }

        count += histogram.InBucket(histogram.Bounds.Length);
        var total = count.ToString(CultureInfo.InvariantCulture);
        Line(page, family, "_bucket", values, "+Inf", total);
        Line(page, family, "_sum", values, null, Number(histogram.Sum));
        Line(page, family, "_count", values, null, total);
    }

    private static void Write(StringBuilder page, MetricFamily family, Summary summary)
    {
        foreach (var quantile in _quantiles)
        {
            page.Append(family.Name).Append("{quantile=\"").Append(Number(quantile)).Append("\"} ").Append(Number(summary.Quantile(quantile))).Append('\n');
        }

        Line(page, family, "_sum", [], null, Number(summary.Sum));
        Line(page, family, "_count", [], null, summary.Count.ToString(CultureInfo.InvariantCulture));
    }

    private static void Line(StringBuilder page, MetricFamily family, string suffix, string[] values, string? bound, string number)
    {
        page.Append(family.Name).Append(suffix);
        if (values.Length > 0 || bound is not null)
        {
            page.Append('{');
            for (var i = 0; i < values.Length; i++)
            {
                var label = family.PageOrder[i];
                page.Append(i == 0 ? "" : ",").Append(family.Labels[label]).Append("=\"").Append(Escape(values[label], quotes: true)).Append('"');
            }

            if (bound is not null)
            {
                page.Append(values.Length == 0 ? "" : ",").Append("le=\"").Append(bound).Append('"');
            }

            page.Append('}');
        }

        page.Append(' ').Append(number).Append('\n');
    }

    /// <summary>
    /// Formats a number as Go does, such as <c>1.048576e+06</c>. A bucket's bound is a label, and Prometheus aggregates buckets across servers by that text.
    /// </summary>
    private static string Number(double value)
    {
        if (!double.IsFinite(value))
        {
            return value switch
            {
                double.PositiveInfinity => "+Inf",
                double.NegativeInfinity => "-Inf",
                _ => "NaN",
            };
        }

        var text = value.ToString("R", CultureInfo.InvariantCulture);
        if (Math.Abs(value) < 1e6 || text.Contains('E', StringComparison.Ordinal))
        {
            return text.Replace('E', 'e');
        }

        var sign = value < 0 ? "-" : "";
        text = text[sign.Length..];
        var point = text.IndexOf('.', StringComparison.Ordinal) is var found and >= 0 ? found : text.Length;
        var digits = text.Replace(".", "", StringComparison.Ordinal).TrimEnd('0');
        return string.Create(CultureInfo.InvariantCulture, $"{sign}{digits[0]}{(digits.Length > 1 ? "." : "")}{digits.AsSpan(1)}e+{point - 1:00}");
    }

    private static string Escape(string text, bool quotes)
    {
        var escaped = text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal);
        return quotes ? escaped.Replace("\"", "\\\"", StringComparison.Ordinal) : escaped;
    }
}
