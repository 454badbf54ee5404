using Kv.Gateway.Config;

namespace Kv.Gateway.Commands;

/// <summary>The flags and operands of a command. As in etcdctl, a connection flag may also be a variable: <c>--cacert</c> is ETCDCTL_CACERT.</summary>
/// <remarks>A wrong command line causes a <see cref="FormatException"/> whose message says why.</remarks>
internal sealed class CommandArguments
{
    /// <summary>The connection flags in the output of <c>--help</c>.</summary>
    public const string ConnectionUsage = """
        Connection flags, as in etcdctl. Each also has a variable, such as ETCDCTL_ENDPOINTS; a flag overrides its variable.
          --endpoints URLS (127.0.0.1:2379)   --user NAME[:PASSWORD]   --password PASSWORD
          --cacert FILE   --cert FILE   --key FILE   --insecure-skip-tls-verify
          --dial-timeout DURATION (2s)   --command-timeout DURATION (20s; how long a member may be silent, not how long the command may take)
        """;

    private static readonly string[] _connectionFlags =
        ["endpoints", "user", "password", "cacert", "cert", "key", "insecure-skip-tls-verify", "dial-timeout", "command-timeout"];

    private readonly List<(string Name, string Value)> _flags = [];

    private CommandArguments()
    {
    }

    /// <summary>The arguments that are not flags.</summary>
    public List<string> Operands { get; } = [];

    /// <summary>The last value of a flag; null if it was not given.</summary>
    public string? this[string name] => All(name).LastOrDefault();

    /// <summary>Whether the arguments ask for the usage.</summary>
    public static bool AsksForHelp(IReadOnlyList<string> arguments) =>
        arguments.TakeWhile(static argument => argument != "--").Any(static argument => argument is "--help" or "-help" or "-h");

    /// <summary>Formats the error for a wrong command line.</summary>
    public static string UsageError(string command, FormatException wrong) => $"{Terminal.Printable(wrong.Message)}\nSee 'kvactors {command} --help'.";

    /// <summary>Reads the arguments after the command's name.</summary>
    /// <param name="flags">The command's own flags that take a value.</param>
    /// <param name="switches">Its flags that need none.</param>
    public static CommandArguments Parse(IReadOnlyList<string> arguments, string[] flags, string[] switches)
    {
        var line = new CommandArguments();
        line.Add(arguments, [.. flags, .. switches], switches);
        return line;
    }

    /// <summary>Reads the arguments of a command that calls a cluster, and so also has the connection flags.</summary>
    public static CommandArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment, string[] flags, string[] switches)
    {
        var line = new CommandArguments();
        foreach (var name in _connectionFlags)
        {
            if (environment.GetValueOrDefault($"ETCDCTL_{name.ToUpperInvariant().Replace('-', '_')}") is { Length: > 0 } value)
            {
                line._flags.Add((name, value));
            }
        }

        line.Add(arguments, [.. flags, .. switches, .. _connectionFlags], [.. switches, "insecure-skip-tls-verify"]);
        return line;
    }

    /// <summary>Returns all values of a flag that may be repeated.</summary>
    public IEnumerable<string> All(string name) => _flags.Where(flag => flag.Name == name).Select(static flag => flag.Value);

    /// <summary>Returns the value of a flag that must be neither repeated nor empty; null if it was not given.</summary>
    public string? Once(string name) => All(name).ToList() switch
    {
        [] => null,
        [""] => throw new FormatException($"--{name} needs a value"),
        [var value] => value,
        _ => throw new FormatException($"--{name} is given twice"),
    };

    public bool IsOn(string name) =>
        this[name] is { } text && (FlagText.Bool(text) ?? throw new FormatException($"--{name} must be true or false, not \"{text}\""));

    /// <summary>Reads <c>-w</c> or <c>--write-out</c>.</summary>
    public bool WritesJson() => (this["w"] ?? this["write-out"]) switch
    {
        null or "simple" or "table" => false,
        "json" => true,
        var format => throw new FormatException($"--write-out must be simple, table or json, not \"{format}\""),
    };

    /// <summary>Returns the credentials and timeouts.</summary>
    /// <param name="keyAdvice">Appended to the error for <c>--key</c> without <c>--cert</c>.</param>
    public EtcdClientOptions ReadConnection(string keyAdvice = "")
    {
        var (cert, key) = (this["cert"] ?? "", this["key"] ?? "");
        if (cert.Length == 0 != (key.Length == 0))
        {
            throw new FormatException($"--cert and --key are the files of a client certificate, and must be given together{keyAdvice}");
        }

        var (user, password) = (this["user"] ?? "", this["password"] ?? "");
        if (password.Length == 0 && user.Split(':', 2) is [var name, var rest])
        {
            (user, password) = (name, rest);
        }

        return new EtcdClientOptions
        {
            CaFile = this["cacert"] ?? "",
            CertFile = cert,
            KeyFile = key,
            SkipsVerification = IsOn("insecure-skip-tls-verify"),
            User = user,
            Password = password,
            DialTimeout = ReadDuration("dial-timeout", "2s"),
            RequestTimeout = ReadDuration("command-timeout", "20s"),
        };
    }

    /// <summary>Returns the members. An endpoint without a scheme uses TLS if <paramref name="connection"/> has a TLS option.</summary>
    public IReadOnlyList<Uri> ReadEndpoints(EtcdClientOptions connection)
    {
        var isTls = connection is not { CaFile: "", CertFile: "", SkipsVerification: false };
        return [.. (this["endpoints"] ?? "127.0.0.1:2379").Split(',', StringSplitOptions.TrimEntries).Select(endpoint => ReadEndpoint(endpoint, isTls))];
    }

    private static Uri ReadEndpoint(string text, bool isTls) =>
        Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"{(isTls ? "https" : "http")}://{text}", UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" }
            ? url
            : throw new FormatException($"the endpoint \"{text}\" is not HOST:PORT, http://HOST:PORT or https://HOST:PORT");

    private void Add(IReadOnlyList<string> arguments, string[] known, string[] switches)
    {
        for (var i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] == "--")
            {
                Operands.AddRange(arguments.Skip(i + 1));
                break;
            }

            if (arguments[i] is not ['-', _, ..])
            {
                Operands.Add(arguments[i]);
                continue;
            }

            var parts = arguments[i].TrimStart('-').Split('=', 2);
            var name = known.Contains(parts[0]) ? parts[0] : throw new FormatException($"unknown flag: --{parts[0]}");
            if (parts.Length == 2)
            {
                _flags.Add((name, parts[1]));
                continue;
            }

            if (switches.Contains(name))
            {
                _flags.Add((name, "true"));
                continue;
            }

            // In etcdctl --prefix has no value, so the next flag must not be taken for one.
            i++;
            if (i == arguments.Count || arguments[i].StartsWith("--", StringComparison.Ordinal))
            {
                throw new FormatException($"--{name} needs a value");
            }

            _flags.Add((name, arguments[i]));
        }
    }

    private TimeSpan ReadDuration(string name, string otherwise) =>
        GoDuration.TryParse(this[name] ?? otherwise, out var time) && time > TimeSpan.Zero && time <= TimeSpan.FromDays(1)
            ? time
            : throw new FormatException($"--{name} must be a positive duration of at most 24h, such as {otherwise}");
}
