using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks which files may use Akka, ASP.NET and gRPC, and which projects may use each other.</summary>
public partial class LayeringTests
{
    private static readonly string[] _shellEndings =
        ["Actor.cs", "ActorSetup.cs", "Flow.cs", "Journal.cs", "SnapshotStore.cs", "Serializer.cs", "Extension.cs"];

    /// <summary>Folders in which a file may use Akka whatever its name.</summary>
    private static readonly string[] _shellFolders =
        [.. ActorFolders.Shells, "Common/Messaging", "Common/Dispatch", "Applications/AkkaCluster/Clustering", "Logging"];

    [GeneratedRegex(@"\bAkka\.|\busing Akka\b|\bIActorRef\b|\bActorRefs\b|\bILoggingAdapter\b|\bReceiveActor\b")]
    private static partial Regex Akka { get; }

    [GeneratedRegex(@"\bMicrosoft\.AspNetCore\b|\bGrpc\.(Core|AspNetCore|Net)\b")]
    private static partial Regex Web { get; }

    [Fact]
    public void Akka_appears_only_in_files_named_as_shells_or_in_node()
    {
        var findings = SourceTree.Of("Kv.Actors").Concat(SourceTree.Of("Kv.Persistence"))
            .Where(static file => !IsShell(file))
            .SelectMany(static file => Akka.Matches(file.Code).Select(found => $"{file.Path}:{file.LineOf(found.Index)} has {found.Value}"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report(
            $"Only files that end in {string.Join(", ", _shellEndings)} or lie in {string.Join(", ", _shellFolders)} may use Akka. "
            + "Move the decision into a plain "
            + "class and let the shell carry it out, or, if the file is a shell, name it as one:", findings));
    }

    [Fact]
    public void Aspnet_and_grpc_appear_only_in_the_gateway()
    {
        var findings = SourceTree.Of("Kv.Actors").Concat(SourceTree.Of("Kv.Persistence"))
            .SelectMany(static file => Web.Matches(file.Code).Select(found => $"{file.Path}:{file.LineOf(found.Index)} has {found.Value}"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report(
            "The actors know no transport. Answer with a KvError or a message and let Kv.Gateway turn it into HTTP or gRPC:", findings));
    }

    [Fact]
    public void The_gateway_meets_akka_in_its_logger_and_its_hocon_reader_only()
    {
        var findings = SourceTree.Of("Kv.Gateway")
            .Where(static file => !(file.Folder == "Logging" && file.Name.EndsWith("Actor.cs", StringComparison.Ordinal)) && file.Name != "HoconFile.cs")
            .SelectMany(static file => Akka.Matches(file.Code).Select(found => $"{file.Path}:{file.LineOf(found.Index)} has {found.Value}"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("The gateway talks to KvNode, not to actors. Add what is missing to KvNode:", findings));
    }

    [Fact]
    public void Projects_look_one_way()
    {
        var forbidden = new Dictionary<string, string[]>
        {
            ["Kv.Persistence"] = ["Kv.Actors", "Kv.Gateway"],
            ["Kv.Actors"] = ["Kv.Gateway"],
        };
        foreach (var (project, others) in forbidden)
        {
            var csproj = SourceTree.Read($"{project}/{project}.csproj");
            Assert.All(others, other => Assert.DoesNotContain($"{other}.csproj", csproj, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void Protocol_files_hold_records_only()
    {
        var findings = SourceTree.Of("Kv.Actors")
            .Where(static file => file.Name.EndsWith("Command.cs", StringComparison.Ordinal))
            .SelectMany(static file =>
                ClassOrInterface.Matches(file.Code).Select(found => $"{file.Path}:{file.LineOf(found.Index)} declares {found.Value.Trim()}"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("A *Command.cs file is a closed list of sealed records. Move behaviour elsewhere:", findings));
    }

    [GeneratedRegex(@"^\s*(?:public|internal|private)(?:(?! record )[\w ])*\b(?:class|interface|struct) \w+", RegexOptions.Multiline)]
    private static partial Regex ClassOrInterface { get; }

    [Fact]
    public void No_file_of_the_product_has_more_than_600_lines()
    {
        var files = SourceTree.Products.Append("clients").SelectMany(SourceTree.Of).ToList();
        var findings = files.Select(static file => (file.Path, Lines: file.Text.AsSpan().Count('\n')))
            .Where(static file => file.Lines > 600)
            .Select(static file => $"{file.Path} has {file.Lines} lines")
            .ToList();
        Assert.True(files.Count > 100, "the sources were not found");
        Assert.True(findings.Count == 0, SourceTree.Report("Split these files by job:", findings));
    }

    /// <summary>Whether a file may use Akka. <c>RaftActor.Reads.cs</c> counts as <c>RaftActor.cs</c>.</summary>
    private static bool IsShell(SourceFile file) =>
        (_shellFolders.Contains(file.Folder) && (file.Project == "Kv.Actors" || file.Folder == "Logging"))
        || _shellEndings.Any(ending => $"{file.Name.Split('.')[0]}.cs".EndsWith(ending, StringComparison.Ordinal));
}
