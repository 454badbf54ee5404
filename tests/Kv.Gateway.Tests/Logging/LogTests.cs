using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Gateway.Tests.Logging;

public class LogTests
{
    /// <summary>Operators filter by event id, so an id must always identify the same line.</summary>
    [Fact]
    public void Every_log_line_has_an_event_id_of_its_own()
    {
        var gateway = Path.Combine(Repository.Root, "Kv.Gateway");
        var ofProtocols = Directory.GetFiles(Path.Combine(gateway, "Protocols"), "Log.*.cs", SearchOption.AllDirectories);
        Assert.NotEmpty(ofProtocols);
        var source = string.Concat(ofProtocols.Append(Path.Combine(gateway, "Logging", "Log.cs")).Select(File.ReadAllText));
        var ids = Regex.Matches(source, @"LogLevel\.\w+,\s+(\d+),")
            .Select(m => int.Parse(m.Groups[1].Value, System.Globalization.CultureInfo.InvariantCulture)).ToList();
        var methods = Regex.Count(source, @"(?:public|internal) static void \w+\(this ILogger");
        Assert.True(ids.Count > 10);
        Assert.Equal(methods, ids.Count);
        Assert.Equal(ids.Count, ids.Distinct().Count());
    }
}
