using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Definitions;
using Kv.Gateway.Tenants;

namespace Kv.Gateway.Commands.Tenants;

/// <summary>The command <c>tenant</c>: lists, adds, changes and removes tenants.</summary>
internal sealed class TenantCommand(CommandContext context)
{
    private const string Name = "tenant", NotFound = "it has no tenants, so it is not the HTTP client URL of KvActors 0.3.0 or later";
    private const int Done = 0, Failed = 1, WrongUsage = 2;

    public static CommandDefinition Definition { get; } = new(
        Name, "Manages the teams that share a cluster, and shows their usage.", TenantArguments.Usage,
        static (arguments, context) => new TenantCommand(context).RunAsync(arguments));

    private async Task<int> RunAsync(IReadOnlyList<string> arguments)
    {
        try
        {
            var parsed = TenantArguments.Parse(arguments, context.Environment);
            var list = await CallAsync(parsed).ConfigureAwait(false);
            Print(parsed, list);
            return Done;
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

    private async Task<TenantList> CallAsync(TenantArguments arguments)
    {
        var connection = Terminal.WithPassword(arguments.Connection, context.ReadPassword, context.Error);
        using var client = new CommandClient(arguments.Endpoints, connection, line => context.Error.WriteLine(Terminal.Printable(line)), NotFound);
        var (path, body) = arguments.Edit is { } edit
            ? (TenantWire.Edit, JsonSerializer.SerializeToUtf8Bytes(edit, TenantWire.Default.TenantEdit))
            : (TenantWire.List, JsonSerializer.SerializeToUtf8Bytes(new TenantQuery(arguments.Name), TenantWire.Default.TenantQuery));
        return await client.CallAsync(path, body, static line => JsonSerializer.Deserialize(line, TenantWire.Default.TenantList)).ConfigureAwait(false);
    }

    private void Print(TenantArguments arguments, TenantList list)
    {
        var lines = arguments switch
        {
            { WritesJson: true } => [JsonSerializer.Serialize(list, TenantWire.Default.TenantList)],
            { Name: null } => TenantText.Overview(list.Tenants),
            { Edit.Action: TenantEdit.Remove } => [$"Removed the tenant {arguments.Name} and its role. Its keys, leases and users remain."],
            _ => list.Tenants.SelectMany(TenantText.Details),
        };
        foreach (var line in lines)
        {
            context.Output.WriteLine(Terminal.Printable(line));
        }

        foreach (var warning in list.Warnings)
        {
            context.Error.WriteLine($"Warning: {Terminal.Printable(warning)}");
        }
    }
}
