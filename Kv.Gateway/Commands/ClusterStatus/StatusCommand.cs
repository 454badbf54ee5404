using System.Text.Encodings.Web;
using System.Text.Json;
using Grpc.Core;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>The command <c>status</c>: says what is wrong with a cluster, and what to do.</summary>
internal sealed class StatusCommand(CommandContext context)
{
    private const string Name = "status";
    private const int Healthy = 0, Failed = 1, WrongUsage = 2, HasWarning = 3, HasFailure = 4;

    public static CommandDefinition Definition { get; } = new(
        Name, "Shows the health of a cluster, and the remedy for each problem.", StatusArguments.Usage,
        static (arguments, context) => new StatusCommand(context).RunAsync(arguments));

    private async Task<int> RunAsync(IReadOnlyList<string> arguments)
    {
        try
        {
            var parsed = StatusArguments.Parse(arguments, context.Environment);
            var connection = Terminal.WithPassword(parsed.Connection, context.ReadPassword, context.Error);
            var report = await new StatusClient(connection, wantsBundle: parsed.Bundle is not null).AskAsync(parsed.Endpoints).ConfigureAwait(false);
            Print(report with { Members = [.. report.Members.Select(static member => member with { Bundle = null })] }, parsed.WritesJson);
            if (parsed.Bundle is { } path)
            {
                SaveBundle(report, path);
            }

            return report.Findings.Max(static finding => (Severity?)finding.Severity) switch
            {
                Severity.Failure => HasFailure,
                Severity.Warning => HasWarning,
                _ => Healthy,
            };
        }
        catch (FormatException wrong)
        {
            context.Error.WriteLine(CommandArguments.UsageError(Name, wrong));
            return WrongUsage;
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidDataException or UnauthorizedAccessException)
        {
            context.Error.WriteLine(Terminal.ErrorLine(failure));
            return Failed;
        }
    }

    private void Print(StatusReport report, bool writesJson)
    {
        var lines = writesJson ? [JsonSerializer.Serialize(report, StatusWire.Default.StatusReport)] : StatusText.Lines(report);
        foreach (var line in lines)
        {
            context.Output.WriteLine(Terminal.Printable(line));
        }
    }

    private void SaveBundle(StatusReport report, string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        var findings = report.Findings.Select(static finding => finding with { Detail = finding.Detail is { } text ? UrlSecrets.Remove(text) : null });
        using (var file = new FileStream(path, options))
        using (var json = new Utf8JsonWriter(file, new JsonWriterOptions { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            JsonSerializer.Serialize(json, report with { Findings = [.. findings] }, StatusWire.Default.StatusReport);
        }

        var missing = Words.List(report.Members.Where(static member => member.Bundle is null).Select(static member => member.Name));
        var lack = missing.Length > 0 ? $" It lacks the settings, metrics and warnings of {missing}." : "";
        context.Error.WriteLine(Terminal.Printable($"Wrote {path}.{lack}"));
    }
}
