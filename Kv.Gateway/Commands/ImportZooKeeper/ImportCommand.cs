using System.Text.Json;
using Grpc.Core;
using Kv.Actors.ZooKeeperTree;
using Kv.Gateway.Commands.ImportZooKeeper.Files;
using Kv.Gateway.ZooKeeper.Import;

namespace Kv.Gateway.Commands.ImportZooKeeper;

/// <summary>The command <c>import-zookeeper</c>: reads the files of a stopped ZooKeeper, and sends its nodes to a running cluster.</summary>
internal sealed class ImportCommand(CommandContext context)
{
    private const string Name = "import-zookeeper";

    private const int Complete = 0, Failed = 1, WrongUsage = 2;

    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5), _retryPause = TimeSpan.FromSeconds(1);

    public static CommandDefinition Definition { get; } = new(
        Name, "Loads the data of a stopped ZooKeeper into a running cluster.", ImportArguments.Usage,
        static (arguments, context) => new ImportCommand(context).RunAsync(arguments));

    private async Task<int> RunAsync(IReadOnlyList<string> arguments)
    {
        ImportArguments parsed;
        try
        {
            parsed = ImportArguments.Parse(arguments, context.Environment);
            if (!parsed.IsDryRun)
            {
                parsed = parsed with { Connection = Terminal.WithPassword(parsed.Connection, context.ReadPassword, context.Error) };
            }
        }
        catch (FormatException wrong)
        {
            context.Error.WriteLine(CommandArguments.UsageError(Name, wrong));
            return WrongUsage;
        }

        try
        {
            using var client = new CommandClient(
                parsed.Endpoints, parsed.Connection, Report, "it is not the HTTP client URL of a KvActors member with --enable-zookeeper");
            var work = parsed.DataDirectory is null ? AbandonAsync(client) : ImportAsync(client, parsed);
            var outcome = await work.ConfigureAwait(false);
            context.Output.WriteLine(outcome);
            return Complete;
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidDataException or UnauthorizedAccessException)
        {
            context.Error.WriteLine(Terminal.ErrorLine(failure));
            return Failed;
        }
    }

    private static Task<ImportProgress> CallAsync(CommandClient client, string path, ImportRequest request) => client.CallAsync(
        path, JsonSerializer.SerializeToUtf8Bytes(request, ImportWire.Default.ImportRequest),
        static line => JsonSerializer.Deserialize(line, ImportWire.Default.ImportProgress));

    private static async Task<string> AbandonAsync(CommandClient client)
    {
        var progress = await CallAsync(client, ImportWire.Abandon, new ImportRequest()).ConfigureAwait(false);
        return progress.Stage == ImportStage.Abandoned
            ? "The import was abandoned. The tree is empty, and clients can connect."
            : "There is no unfinished import. Nothing was changed.";
    }

    private async Task<string> ImportAsync(CommandClient client, ImportArguments arguments)
    {
        var files = SavedFiles.Find(arguments.DataDirectory!, arguments.LogDirectory);
        var loaded = TreeLoader.Load(files, arguments.IsSnapshotOnly);
        var nodes = new NodeBatches(loaded);
        foreach (var line in ImportSummary.Of(loaded))
        {
            context.Output.WriteLine(Terminal.Printable(line));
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

        var start = progress.Nodes == 0 ? "Importing" : $"Continuing after {ImportSummary.Count(progress.Nodes, "node")}";
        context.Output.WriteLine($"{start}. Clients cannot connect until this is complete. If it is interrupted, run it again, or use --abandon.");
        var reported = context.Clock.GetTimestamp();
        while (progress.Nodes < nodes.Plan.Nodes)
        {
            var batch = new ImportRequest(Id: nodes.Plan.Id, First: progress.Nodes, Nodes: nodes.Encode(progress.Nodes, progress.BatchBytes));
            progress = await RetryAsync(client, arguments, ImportWire.Nodes, batch).ConfigureAwait(false);
            if (context.Clock.GetElapsedTime(reported) >= _reportInterval)
            {
                reported = context.Clock.GetTimestamp();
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
        var started = context.Clock.GetTimestamp();
        while (true)
        {
            try
            {
                return await CallAsync(client, path, request).ConfigureAwait(false);
            }
            catch (RpcException failure)
                when (failure.StatusCode == StatusCode.Unavailable && context.Clock.GetElapsedTime(started) < arguments.Connection.RequestTimeout)
            {
                Report($"{failure.Status.Detail}; trying again");
            }

            await Task.Delay(_retryPause, context.Clock).ConfigureAwait(false);
        }
    }

    private void Report(string line) => context.Error.WriteLine(Terminal.Printable(line));
}
