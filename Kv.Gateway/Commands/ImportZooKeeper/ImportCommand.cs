using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Adapters.ZooKeeper.Tree;
using Kv.Gateway.Commands;
using Kv.Gateway.ZooKeeper.Import.Files;

namespace Kv.Gateway.ZooKeeper.Import;

/// <summary>The command <c>import-zookeeper</c>: reads the files of a stopped ZooKeeper, and sends its nodes to a running cluster.</summary>
/// <param name="output">Receives the summary and the outcome.</param>
/// <param name="error">Receives progress and errors.</param>
/// <param name="clock">Times the retries and the progress reports.</param>
internal sealed class ImportCommand(TextWriter output, TextWriter error, TimeProvider clock)
{
    /// <summary>The command's name, which is the first argument.</summary>
    public const string Name = "import-zookeeper";

    /// <summary>The exit codes.</summary>
    public const int Complete = 0, Failed = 1, WrongUsage = 2;

    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5), _retryPause = TimeSpan.FromSeconds(1);

    /// <summary>Reads a password from the terminal without showing it; null if the input is not a terminal.</summary>
    public Func<string>? ReadPassword { get; init; }

    /// <summary>Runs the command and returns its exit code.</summary>
    /// <param name="arguments">The command line after <see cref="Name"/>.</param>
    /// <param name="environment">The environment variables.</param>
    public async Task<int> RunAsync(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        if (CommandArguments.AsksForHelp(arguments))
        {
            output.WriteLine(ImportArguments.Usage);
            return Complete;
        }

        ImportArguments parsed;
        try
        {
            parsed = ImportArguments.Parse(arguments, environment);
            parsed = parsed.IsDryRun ? parsed : parsed with { Connection = Terminal.WithPassword(parsed.Connection, ReadPassword, error) };
        }
        catch (FormatException wrong)
        {
            error.WriteLine($"{Terminal.Printable(wrong.Message)}\nSee 'kvactors {Name} --help'.");
            return WrongUsage;
        }

        try
        {
            using var client = new CommandClient(
                parsed.Endpoints, parsed.Connection, Report, "it is not the HTTP client URL of a KvActors member with --enable-zookeeper");
            output.WriteLine(await (parsed.DataDirectory is null ? AbandonAsync(client) : ImportAsync(client, parsed)).ConfigureAwait(false));
            return Complete;
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidDataException or UnauthorizedAccessException)
        {
            error.WriteLine(Terminal.ErrorLine(failure));
            return Failed;
        }
    }

    private static Task<ImportProgress> CallAsync(CommandClient client, string path, ImportRequest request) => client.CallAsync(
        path, JsonSerializer.SerializeToUtf8Bytes(request, ImportWire.Default.ImportRequest),
        static line => JsonSerializer.Deserialize(line, ImportWire.Default.ImportProgress));

    private static async Task<string> AbandonAsync(CommandClient client) =>
        (await CallAsync(client, ImportWire.Abandon, new ImportRequest()).ConfigureAwait(false)).Stage == ImportStage.Abandoned
            ? "The import was abandoned. The tree is empty, and clients can connect."
            : "There is no unfinished import. Nothing was changed.";

    private async Task<string> ImportAsync(CommandClient client, ImportArguments arguments)
    {
        var files = SavedFiles.Find(arguments.DataDirectory!, arguments.LogDirectory);
        var loaded = TreeLoader.Load(files, arguments.IsSnapshotOnly);
        var nodes = new NodeBatches(loaded);
        foreach (var line in ImportSummary.Of(loaded))
        {
            output.WriteLine(Terminal.Printable(line));
        }

        if (arguments.IsDryRun)
        {
            return "Nothing was changed.";
        }

        var progress = await CallAsync(client, ImportWire.Begin, new ImportRequest(nodes.Plan)).ConfigureAwait(false);
        if (progress.Stage == ImportStage.Complete)
        {
            return "These files have already been imported. Nothing was changed.";
        }

        output.WriteLine($"{(progress.Nodes == 0 ? "Importing" : $"Continuing after {ImportSummary.Count(progress.Nodes, "node")}")}. "
            + "Clients cannot connect until this is complete. If it is interrupted, run it again, or use --abandon.");
        for (var reported = clock.GetTimestamp(); progress.Nodes < nodes.Plan.Nodes;)
        {
            var batch = new ImportRequest(Id: nodes.Plan.Id, First: progress.Nodes, Nodes: nodes.Encode(progress.Nodes, progress.BatchBytes));
            progress = await RetryAsync(client, arguments, ImportWire.Nodes, batch).ConfigureAwait(false);
            if (clock.GetElapsedTime(reported) >= _reportInterval)
            {
                reported = clock.GetTimestamp();
                Report($"{ImportSummary.Count(progress.Nodes, "node")} imported ...");
            }
        }

        files.CheckStopped();
        await RetryAsync(client, arguments, ImportWire.Finish, new ImportRequest(Id: nodes.Plan.Id)).ConfigureAwait(false);
        return $"Complete: {ImportSummary.Count(nodes.Plan.Nodes, "node")} imported.";
    }

    /// <summary>Repeats a call while no member is available, as during an election, for as long as the command timeout.</summary>
    private async Task<ImportProgress> RetryAsync(CommandClient client, ImportArguments arguments, string path, ImportRequest request)
    {
        for (var started = clock.GetTimestamp(); ; await Task.Delay(_retryPause, clock).ConfigureAwait(false))
        {
            try
            {
                return await CallAsync(client, path, request).ConfigureAwait(false);
            }
            catch (RpcException failure)
                when (failure.StatusCode == StatusCode.Unavailable && clock.GetElapsedTime(started) < arguments.Connection.RequestTimeout)
            {
                Report($"{failure.Status.Detail}; trying again");
            }
        }
    }

    private void Report(string line) => error.WriteLine(Terminal.Printable(line));
}
