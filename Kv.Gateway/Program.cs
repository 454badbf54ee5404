using System.Collections;
using Kv.Gateway.Commands;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Hosting.Undo;
using Kv.Gateway.Unix;
using Kv.Gateway.ZooKeeper.Import;
using Kv.Persistence.Io;

namespace Kv.Gateway;

/// <summary>The entry point: reads the command line and runs a member, a trial cluster, or a command on a stopped member.</summary>
/// <remarks>Top-level statements would put this class in the global namespace, where it clashes with an application's <c>Program</c>.</remarks>
internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        if (!OperatingSystem.IsWindows() && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME")))
        {
            Environment.SetEnvironmentVariable("HOME", "/");   // .NET needs it to find certificates, and a container's user may have none
        }

        if (args is [BackupsCommand.Name, .. var arguments])
        {
            var (text, errors) = (StandardStream.Text(StandardStream.Output()), StandardStream.Text(StandardStream.Error()));
            return await new BackupsCommand(PhysicalDisk.Instance, text, errors, TimeProvider.System).RunAsync(arguments);
        }

        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(static pair => (string)pair.Key, static pair => (string?)pair.Value ?? "", StringComparer.Ordinal);
        if (args is [UndoCommand.Name, .. var undoArguments])
        {
            var (text, errors) = (StandardStream.Text(StandardStream.Output()), StandardStream.Text(StandardStream.Error()));
            var undo = new UndoCommand(Console.In, text, errors, TimeProvider.System)
            {
                ReadPassword = Console.IsInputRedirected ? null : Terminal.ReadHiddenLine,
            };
            return await undo.RunAsync(undoArguments, environment);
        }

        if (args is [ImportCommand.Name, .. var importArguments])
        {
            var (text, errors) = (StandardStream.Text(StandardStream.Output()), StandardStream.Text(StandardStream.Error()));
            var import = new ImportCommand(text, errors, TimeProvider.System) { ReadPassword = Console.IsInputRedirected ? null : Terminal.ReadHiddenLine };
            return await import.RunAsync(importArguments, environment);
        }

        RecoverRequest? recover = null;
        if (args is [RecoverCommand.Name, .. var rest] && RecoverRequest.TryRead(rest, out recover) is { } wrong)
        {
            return GatewayProcess.Refuse(wrong);
        }

        switch (ConfigSources.Resolve(recover?.Flags ?? args, environment, File.ReadAllText))
        {
            case ConfigResult.Run recovery when recover is not null:
                return await new RecoverCommand(recovery.Options, recover, Console.In, StandardStream.Text(StandardStream.Output())).RunAsync();
            case ConfigResult.Print print:
                StandardStream.Text(StandardStream.Output()).WriteLine(print.Text);
                return 0;
            case ConfigResult.Refused refused:
                return GatewayProcess.Refuse(refused);
            case ConfigResult.TryCluster trial:
                var output = StandardStream.Text(StandardStream.Output());
                using (var cluster = new LocalClusterRunner(trial.Plan, output, TimeProvider.System))
                using (var stop = new CancellationTokenSource())
                using (var signals = new StopSignals((_, _) => stop.Cancel()))
                {
                    signals.EndInOrder();
                    return await cluster.RunAsync(stop.Token);
                }
            case ConfigResult.SaveSnapshot save:
                return await SnapshotSaver.RunAsync(save.Options, save.File, StandardStream.Text(StandardStream.Output()));
            case ConfigResult.Run run:
                return await GatewayProcess.RunAsync(run);
            case var other:
                throw new InvalidOperationException($"Unexpected configuration result: {other}.");
        }
    }
}
