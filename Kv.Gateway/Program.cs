using System.Collections;
using Kv.Gateway.Commands;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Platform;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway;

/// <summary>The entry point: reads the command line and runs a member, a trial cluster, or a command.</summary>
/// <remarks>Top-level statements would put this class in the global namespace, where it clashes with an application's <c>Program</c>.</remarks>
internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        ThisProcess.Prepare();
        ProcessOwner.IsServer = true;
        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(static pair => (string)pair.Key, static pair => (string?)pair.Value ?? "", StringComparer.Ordinal);
        HeapLimit.Apply(environment);
        if (CommandList.Find(args) is { } command)
        {
            return await CommandList.RunAsync(command, args[1..], CreateContext(environment));
        }

        return await RunServerActionAsync(ConfigSources.Resolve(args, environment, File.ReadAllText, ImagePaths.OfProcess));
    }

    private static CommandContext CreateContext(IReadOnlyDictionary<string, string> environment)
    {
        var output = StandardStream.Text(StandardStream.Output());
        var error = StandardStream.Text(StandardStream.Error());
        return new CommandContext(output, error, environment, TimeProvider.System)
        {
            OpenInput = static () => Console.In,
            ReadPassword = Console.IsInputRedirected ? null : Terminal.ReadHiddenLine,
            RunServerActionAsync = RunServerActionAsync,
        };
    }

    private static async Task<int> RunServerActionAsync(ConfigResult action)
    {
        switch (action)
        {
            case ConfigResult.Print print:
                StandardStream.Text(StandardStream.Output()).WriteLine(print.IsHelp ? CommandList.Help() : print.Text);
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
