using System.Collections;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Unix;
using Kv.Persistence.Io;

namespace Kv.Gateway;

/// <summary>Begins the process: prints what was asked for, runs a member, or several on trial, or saves or recovers a stopped one.</summary>
/// <remarks>Not of top-level statements: their class has no namespace, and stands in the way of an application's own <c>Program</c>.</remarks>
internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        if (!OperatingSystem.IsWindows() && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME")))
        {
            Environment.SetEnvironmentVariable("HOME", "/");   // .NET looks for certificates there, and a container's user may have neither a home nor a name
        }

        if (args is [BackupsCommand.Name, .. var arguments])
        {
            var command = new BackupsCommand(PhysicalDisk.Instance, StandardStream.Text(StandardStream.Output()), StandardStream.Text(StandardStream.Error()));
            return command.Run(arguments);
        }

        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(static pair => (string)pair.Key, static pair => (string?)pair.Value ?? "", StringComparer.Ordinal);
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
                throw new InvalidOperationException($"Configuration came to {other}, which is none of its cases.");
        }
    }
}
