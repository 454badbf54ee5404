using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Routines;

/// <summary>Takes the template's application, with the guide's SQL projection, through the routines of the manual, in the heap of its manifest.</summary>
/// <param name="app">The folder of its project.</param>
internal sealed class TemplateRoutines(ReleaseFolder folder, string app, KvServer server, PostgresServer postgres)
{
    /// <summary>A commit then completes after its client was killed.</summary>
    private const string SlowCommits = """
        CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER slow AFTER UPDATE ON sales_offset INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow();
        """;

    private static readonly HttpClient _http = new() { Timeout = Eventually.Limit };

    private readonly ConcurrentQueue<string> _log = new();
    private readonly string _programs = Path.Combine(app, "bin", "Debug", "net11.0");
    private string _url = "";

    public async Task RunAsync()
    {
        await BuildAsync();
        try
        {
            await RunRoutinesAsync();
            await AssertChangedAkkaIsRefusedAsync();
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(string.Join('\n', _log.TakeLast(100)), failure);
        }
    }

    private async Task BuildAsync()
    {
        var guide = await File.ReadAllTextAsync(Path.Combine(ReleaseFolder.Root, "docs", "guides", "projections.md"));
        var example = Regex.Match(guide, "```sql(?<tables>[^`]+)```[^`]+```csharp(?<code>[^`]+)```");
        await SqlAsync(example.Groups["tables"].Value);
        await File.WriteAllTextAsync(Path.Combine(app, "SqlSales.cs"), $"using my_shop;{example.Groups["code"]}");
        var npgsql = XDocument.Load(Path.Combine(ReleaseFolder.Root, "Directory.Packages.props")).Descendants("PackageVersion")
            .Single(static package => package.Attribute("Include")!.Value == "Npgsql");
        (await folder.RunAsync($"""
            set -e; cd '{app}'
            sed s/KvActors.Starter/my_shop/ '{ReleaseFolder.Root}/tests/Kv.Extensions.Examples.Tests/Routines/AppRoutines.cs' > AppRoutines.cs
            sed -i 's/WithKvProjection.*/WithRoutines();/; s/^app.Run();/app.MapRoutines(); &/' CartHosting.cs Program.cs
            dotnet add package Npgsql --version {npgsql.Attribute("Version")!.Value}
            dotnet build
            """)).Succeeded();
    }

    private async Task RunRoutinesAsync()
    {
        await using var kv = new KvClient(server.Url);
        await using var first = await StartAsync(version: 1);
        await StoreAsync("viewed/3", "tea/400");
        await ExpectAsync("""{"tea":400}""", "tea|400");
        var undo = await OperatorCommandTests.RunAsync(server, "undo --prefix akka/ --to 100 --yes");
        Assert.Contains("nothing was changed", undo.Error, StringComparison.Ordinal);

        // A rolling update, whose rebuild reads more than fits into the heap.
        await StoreAsync("large/600", "milk/1");
        await using var second = await StartAsync(version: 2);
        await ExpectAsync("""{"milk":2,"tea":800}""", "milk|1 tea|400");
        await Eventually.ReturnsAsync(() => kv.CountAsync(KvRange.Prefix("akka/skipped-events/")), static skipped => skipped == 6);
        await ExpectAsync("""{"milk":2,"tea":800}""", "milk|1 tea|400");

        // The owner is killed within a commit, while deleted events wait. The old version is still there.
        await SqlAsync(SlowCommits);
        await StoreAsync("jam/100?deletes=true");
        await second.KillAsync();
        await SqlAsync("DROP TRIGGER slow ON sales_offset");
        await using var third = await StartAsync(version: 2);
        await Eventually.ReturnsAsync(() => kv.CountAsync(KvRange.Prefix("akka/events/jam/")), static events => events == 0);
        await ExpectAsync("""{"jam":200,"milk":2,"tea":800}""", "jam|100 milk|1 tea|400");
        Assert.DoesNotContain(_log, static line => line.Contains("OutOfMemory", StringComparison.Ordinal));
    }

    private async Task AssertChangedAkkaIsRefusedAsync()
    {
        var path = Path.Combine(_programs, "Akka.dll");
        var akka = await File.ReadAllBytesAsync(path);
        akka[akka.AsSpan().IndexOf("<MessageQueue>k__BackingField"u8) + 1] = (byte)'X';
        File.Delete(path);                                     // it may be a link to NuGet's copy
        await File.WriteAllBytesAsync(path, akka);
        await using var refused = Start(version: 2);
        Assert.NotEqual(0, await refused.Ended.WaitAsync(Eventually.Limit));
        Assert.Contains(_log, static line => line.Contains("does not let KvActors suspend", StringComparison.Ordinal));
    }

    private BackgroundProcess Start(int version)
    {
        _url = $"http://127.0.0.1:{FreePorts.Next()}";
        string[] variables = [$"VERSION={version}", $"DATABASE={postgres.ConnectionString}", "DOTNET_GCHeapHardLimit=0x18000000"];
        var program = Directory.GetFiles(_programs, "*.App.dll").Single();
        return BackgroundProcess.Start("env", [.. variables, "dotnet", program, "--Urls", _url, "--Store", server.Url], _log.Enqueue);
    }

    private async Task<BackgroundProcess> StartAsync(int version)
    {
        var process = Start(version);
        (await folder.RunAsync($"curl -sf --retry 120 --retry-delay 1 --retry-connrefused {_url}/ready")).Succeeded();
        return process;
    }

    private async Task StoreAsync(params string[] orders)
    {
        foreach (var order in orders)
        {
            await _http.GetStringAsync($"{_url}/store/{order}");
        }
    }

    private async Task ExpectAsync(string inStore, string inDatabase)
    {
        await Eventually.ReturnsAsync(() => _http.GetStringAsync($"{_url}/sales"), sales => sales == inStore);
        await Eventually.ReturnsAsync(() => SqlAsync("SELECT * FROM sales ORDER BY item"), rows => rows == inDatabase);
    }

    private async Task<string> SqlAsync(string sql)
    {
        string[] connection = ["-h", "127.0.0.1", "-p", $"{postgres.Port}", "-U", "postgres"];
        var result = await Command.RunAsync($"{Prerequisites.PostgresPrograms}/psql", [.. connection, "-Atc", sql]);
        return result.Succeeded().Trim().Replace('\n', ' ');
    }
}
