using System.Text.RegularExpressions;
using Kv.Persistence.Io;
using Kv.Testing.Processes;

namespace Kv.Persistence.Tests.Io;

public sealed partial class DataLayoutTests
{
    [GeneratedRegex(@"/(?<name>kvactors-[a-z.-]+) ")]
    private static partial Regex ListedFile { get; }

    [Fact]
    public void The_readme_lists_exactly_the_files_of_the_layout()
    {
        var readme = File.ReadAllText(Path.Combine(KvServer.Repository(), "Kv.Persistence", "README.md"));
        var listed = ListedFile.Matches(readme).Select(static match => match.Groups["name"].Value).Distinct();
        var named = typeof(DataLayout).GetFields().Select(static field => (string)field.GetRawConstantValue()!).Where(static name => name != DataLayout.Prefix);

        Assert.Equal(named.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }
}
