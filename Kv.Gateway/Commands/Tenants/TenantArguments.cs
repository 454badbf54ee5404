using Kv.Actors.Tenants.Definitions;
using Kv.Gateway.Config;

namespace Kv.Gateway.Commands.Tenants;

/// <summary>The command line of <c>kvactors tenant</c>.</summary>
/// <param name="Name">Null for <c>list</c>.</param>
/// <param name="Edit">Null for <c>list</c> and <c>show</c>.</param>
internal sealed record TenantArguments(string? Name, TenantEdit? Edit, bool WritesJson, IReadOnlyList<Uri> Endpoints, EtcdClientOptions Connection)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = $"""
        Usage: kvactors tenant list [flags]
               kvactors tenant show|add|set|remove NAME [flags]

          Manages the teams that share a cluster. Only root may change tenants. Other users see their own.

        Flags of add and set. With set, each replaces the whole previous value, and none removes it.
          --prefix PREFIX     Keys of the tenant, which its users may read and write. May be repeated.
          --subtree PATH      A subtree of ZooKeeper's, such as /shop. May be repeated.
          --users NAMES       Existing users, separated by commas.
          --quota SIZE        Limit of the keys with their history, and the leases, such as 1GiB.
          --history DURATION  The history to keep, such as 1h. By default, the tenant's own compactions decide.

          -w, --write-out FORMAT   simple (default), table or json.

        {CommandArguments.ConnectionUsage}

        Exit codes: 0 done, 1 failed, 2 wrong command line.
        """;

    private const string None = "none";

    private static readonly string[] _definitionFlags = ["prefix", "subtree", "users", "quota", "history"];

    /// <summary>Reads the arguments after <c>tenant</c>.</summary>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static TenantArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var line = CommandArguments.Parse(arguments, environment, [.. _definitionFlags, "w", "write-out"], []);
        var name = ReadName(line.Operands);
        var action = line.Operands[0];
        var given = Array.Find(_definitionFlags, flag => line[flag] is not null);
        if (given is not null && action is not (TenantEdit.Add or TenantEdit.Set))
        {
            throw new FormatException($"--{given} is only for add and set");
        }

        if (given is null && action == TenantEdit.Set)
        {
            throw new FormatException("set needs --prefix, --subtree, --users, --quota or --history");
        }

        var edit = name is null || action == "show" ? null : ReadEdit(line, action, name);
        var connection = line.ReadConnection();
        return new TenantArguments(name, edit, line.WritesJson(), line.ReadEndpoints(connection), connection);
    }

    private static string? ReadName(List<string> operands) => operands switch
    {
        ["list"] => null,
        ["list", ..] => throw new FormatException("list takes no name: use show"),
        ["show" or TenantEdit.Add or TenantEdit.Set or TenantEdit.Remove, .. var rest] =>
            rest is [var name] ? name : throw new FormatException($"{operands[0]} needs the name of one tenant"),
        _ => throw new FormatException("the first argument must be list, show, add, set or remove"),
    };

    private static TenantEdit ReadEdit(CommandArguments line, string action, string name) => new(
        action,
        name,
        ReadList("prefix", [.. line.All("prefix")]),
        ReadList("subtree", [.. line.All("subtree")]),
        ReadList("users", [.. line.All("users").SelectMany(static users => users.Split(',', StringSplitOptions.TrimEntries))]),
        ReadQuota(line.Once("quota")),
        ReadHistory(line.Once("history")));

    private static string[]? ReadList(string flag, string[] values) => values switch
    {
        [] => null,
        [None] => [],
        _ when values.Contains("") => throw new FormatException($"--{flag} has an empty value"),
        _ when values.Any(static value => value.Contains('\ufffd', StringComparison.Ordinal)) => throw new FormatException($"--{flag} is not valid UTF-8"),
        _ => values,
    };

    private static long? ReadQuota(string? text) => text switch
    {
        null => null,
        None => 0,
        _ => ByteSize.Parse(text) ?? throw new FormatException($"--quota must be a size above 0, such as 1GiB or 500MB, or none, not \"{text}\""),
    };

    private static long? ReadHistory(string? text) => text switch
    {
        null => null,
        None => 0,
        _ when GoDuration.TryParse(text, out var time) && time >= TimeSpan.FromSeconds(1) => (long)Math.Ceiling(time.TotalSeconds),
        _ => throw new FormatException($"--history must be a duration of at least 1s, such as 30m or 48h, or none, not \"{text}\""),
    };
}
