using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Xunit;

namespace Kv.Gateway.Tests.Reference;

/// <summary>Checks that the generated pages in <c>docs/reference</c> are current and complete. <c>KV_UPDATE_DOCS=1</c> rewrites them.</summary>
public sealed partial class ReferencePagesTests
{
    [Fact]
    public void The_flags_page_is_up_to_date() => AssertCurrent("flags.md", FlagsPage.Generate());

    [Fact]
    public void The_settings_page_is_up_to_date() => AssertCurrent("settings.md", SettingsPage.Generate());

    [Fact]
    public void The_metrics_page_is_up_to_date() => AssertCurrent("metrics.md", MetricsPage.Generate());

    [Fact]
    public void The_settings_page_has_the_keys_that_the_HOCON_parser_finds() => Assert.All(SettingsPage.Files, static text => Assert.Equal(
        Keys(ConfigurationFactory.ParseString(text).Root, "").Order(StringComparer.Ordinal),
        CommentedHocon.Read(text).SelectMany(static section => section.Settings).Select(static setting => setting.Key).Order(StringComparer.Ordinal)));

    /// <summary>Detects an optional feature that registers a metric and is missing from <see cref="MetricsPage.Registered"/>.</summary>
    [Fact]
    public void The_metrics_page_has_every_metric_that_the_sources_register()
    {
        var inSources = ((string[])["Kv.Actors", "Kv.Gateway"])
            .SelectMany(static project => Directory.EnumerateFiles(Path.Combine(Repository.Root, project), "*.cs", SearchOption.AllDirectories))
            .SelectMany(static file => Registration.Matches(File.ReadAllText(file)))
            .Select(static match => match.Groups["name"].Value)
            .ToList();
        Assert.Contains("etcd_server_has_leader", inSources);
        var missing = inSources.Except(MetricsPage.Registered().Select(static row => row.Metric.Name)).ToList();
        Assert.True(missing.Count == 0, $"Add the feature that registers these metrics to MetricsPage.Registered: {string.Join(", ", missing)}");
    }

    private static void AssertCurrent(string name, string generated)
    {
        var file = Path.Combine(Repository.Root, "docs", "reference", name);
        if (Environment.GetEnvironmentVariable(ReferencePage.UpdateVariable) == "1")
        {
            File.WriteAllText(file, generated);
        }

        var stored = File.Exists(file) ? File.ReadAllText(file).ReplaceLineEndings("\n") : "";
        var (storedLines, generatedLines) = (stored.Split('\n'), generated.Split('\n'));
        var same = storedLines.Zip(generatedLines).TakeWhile(static pair => pair.First == pair.Second).Count();
        Assert.True(stored == generated, $"""
            docs/reference/{name} is out of date. Regenerate it with:
                {ReferencePage.UpdateCommand}
            The first difference is in line {same + 1}.
                page: {storedLines.ElementAtOrDefault(same)}
                code: {generatedLines.ElementAtOrDefault(same)}
            """);
    }

    private static IEnumerable<string> Keys(HoconValue section, string prefix) => section.GetObject().Items
        .SelectMany(item => item.Value.IsObject() ? Keys(item.Value, $"{prefix}{item.Key}.") : [prefix + item.Key]);

    [GeneratedRegex(@"\.(?:Counter|Gauge|Histogram|DurationHistogram|Summary)(?:s|From)?\(\s*""(?<name>\w+)""")]
    private static partial Regex Registration { get; }
}
