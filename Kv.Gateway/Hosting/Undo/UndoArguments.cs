using System.Globalization;
using System.Text;
using Kv.Gateway.Config;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Hosting.Undo;

/// <summary>The command line of <c>kvactors undo</c>. As in etcdctl, a connection flag may also be a variable: <c>--cacert</c> is ETCDCTL_CACERT.</summary>
/// <param name="Request">The request for the preview.</param>
/// <param name="Endpoints">The members, in the order in which they are tried.</param>
/// <param name="Connection">The credentials and timeouts.</param>
internal sealed record UndoArguments(UndoRequest Request, IReadOnlyList<Uri> Endpoints, EtcdClientOptions Connection)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = """
        Usage: kvactors undo [--prefix PREFIX]... [KEY]... --to TIME|REVISION [flags]
          Returns keys to an earlier state while the cluster runs. It shows what would change, asks, and writes the old values as ordinary writes.

          --prefix PREFIX   Selects the keys with this prefix. May be repeated. An argument without a flag selects a single key.
          --all             Selects all keys.
          --hex             Prefixes and keys are given in hexadecimal.
          --to POINT        A revision, a time (2026-01-02T15:04:05+01:00, or '2026-01-02 14:04' in UTC), or an age (10m).
          --dry-run         Only shows what would change.
          --yes             Does not ask for confirmation.
          --limit NUMBER    Lists this many keys of each kind: 20 by default, at most 1000.

        Connection flags, as in etcdctl. Each also has a variable, such as ETCDCTL_ENDPOINTS; a flag overrides its variable.
          --endpoints URLS (127.0.0.1:2379)   --user NAME[:PASSWORD]   --password PASSWORD
          --cacert FILE   --cert FILE   --key FILE   --insecure-skip-tls-verify
          --dial-timeout DURATION (2s)   --command-timeout DURATION (20s; how long a member may be silent, not how long the undo may take)

        Exit codes: 0 complete, 1 failed or declined, 2 wrong command line, 3 finished, but some keys were skipped.
        """;

    private static readonly string[] _connectionFlags =
        ["endpoints", "user", "password", "cacert", "cert", "key", "insecure-skip-tls-verify", "dial-timeout", "command-timeout"];

    private static readonly string[] _ownFlags = ["prefix", "all", "hex", "to", "dry-run", "yes", "limit"];

    private static readonly string[] _switches = ["all", "hex", "dry-run", "yes", "insecure-skip-tls-verify"];

    /// <summary>Whether <c>--yes</c> skips the confirmation.</summary>
    public bool IsConfirmed { get; private init; }

    /// <summary>Whether only the preview is wanted.</summary>
    public bool IsDryRun { get; private init; }

    /// <summary>Whether there is a user without a password, which must be asked for.</summary>
    public bool NeedsPassword { get; private init; }

    /// <summary>Reads the arguments after <c>undo</c>.</summary>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static UndoArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var (flags, prefixes, keys) = Split(arguments);
        foreach (var name in _connectionFlags)
        {
            if (environment.GetValueOrDefault($"ETCDCTL_{name.ToUpperInvariant().Replace('-', '_')}") is { Length: > 0 } value)
            {
                flags.TryAdd(name, value);
            }
        }

        var connection = ReadConnection(flags);
        var isHex = IsOn(flags, "hex");
        var request = new UndoRequest(
            [.. prefixes.Select(prefix => Bytes(prefix, isHex))], [.. keys.Select(key => Bytes(key, isHex))], IsOn(flags, "all"),
            flags.GetValueOrDefault("to") is { Length: > 0 } to ? to : throw new FormatException("--to is missing: give a time, an age or a revision"),
            Limit: ReadLimit(flags));
        var isTls = connection is not { CaFile: "", CertFile: "", SkipsVerification: false };
        var endpoints = flags.GetValueOrDefault("endpoints", "127.0.0.1:2379").Split(',', StringSplitOptions.TrimEntries);
        return new UndoArguments(request, [.. endpoints.Select(endpoint => ReadEndpoint(endpoint, isTls))], connection)
        {
            IsConfirmed = IsOn(flags, "yes"),
            IsDryRun = IsOn(flags, "dry-run"),
            NeedsPassword = connection is { User.Length: > 0, Password: "" },
        };
    }

    private static (Dictionary<string, string> Flags, List<string> Prefixes, List<string> Keys) Split(IReadOnlyList<string> arguments)
    {
        var (flags, prefixes, keys) = (new Dictionary<string, string>(StringComparer.Ordinal), new List<string>(), new List<string>());
        for (var i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] == "--")
            {
                keys.AddRange(arguments.Skip(i + 1));
                break;
            }

            if (arguments[i] is not ['-', _, ..])
            {
                keys.Add(arguments[i]);
                continue;
            }

            var parts = arguments[i].TrimStart('-').Split('=', 2);
            var name = parts[0];
            if (!_ownFlags.Contains(name) && !_connectionFlags.Contains(name))
            {
                throw new FormatException($"unknown flag: --{name}");
            }

            // In etcdctl --prefix has no value, so the next flag must not be taken for one.
            var value = parts.Length == 2 ? parts[1]
                : _switches.Contains(name) ? "true"
                : ++i < arguments.Count && !arguments[i].StartsWith("--", StringComparison.Ordinal) ? arguments[i]
                : throw new FormatException($"--{name} needs a value");
            if (name == "prefix")
            {
                prefixes.Add(value);
            }
            else
            {
                flags[name] = value;
            }
        }

        return (flags, prefixes, keys);
    }

    private static EtcdClientOptions ReadConnection(Dictionary<string, string> flags)
    {
        var (cert, key) = (flags.GetValueOrDefault("cert", ""), flags.GetValueOrDefault("key", ""));
        if (cert.Length == 0 != (key.Length == 0))
        {
            throw new FormatException("--cert and --key are the files of a client certificate, and must be given together. To undo one key, write: undo KEY");
        }

        var (user, password) = (flags.GetValueOrDefault("user", ""), flags.GetValueOrDefault("password", ""));
        if (password.Length == 0 && user.Split(':', 2) is [var name, var rest])
        {
            (user, password) = (name, rest);
        }

        return new EtcdClientOptions
        {
            CaFile = flags.GetValueOrDefault("cacert", ""),
            CertFile = cert,
            KeyFile = key,
            SkipsVerification = IsOn(flags, "insecure-skip-tls-verify"),
            User = user,
            Password = password,
            DialTimeout = ReadDuration(flags, "dial-timeout", "2s"),
            RequestTimeout = ReadDuration(flags, "command-timeout", "20s"),
        };
    }

    private static Uri ReadEndpoint(string text, bool isTls) =>
        Uri.TryCreate(text.Contains("://", StringComparison.Ordinal) ? text : $"{(isTls ? "https" : "http")}://{text}", UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", PathAndQuery: "/", UserInfo: "" }
            ? url
            : throw new FormatException($"the endpoint \"{text}\" is not HOST:PORT, http://HOST:PORT or https://HOST:PORT");

    private static byte[] Bytes(string text, bool isHex)
    {
        if (isHex)
        {
            return text.Length % 2 == 0 && text.All(char.IsAsciiHexDigit)
                ? Convert.FromHexString(text)
                : throw new FormatException($"\"{text}\" is not hexadecimal, with two digits for each byte");
        }

        // The runtime has replaced bytes that are not UTF-8, so the argument would select other keys.
        return text.Any(static letter => letter == '\ufffd')
            ? throw new FormatException($"\"{text}\" is not valid UTF-8: use --hex")
            : Encoding.UTF8.GetBytes(text);
    }

    private static bool IsOn(Dictionary<string, string> flags, string name) =>
        flags.TryGetValue(name, out var text) && (FlagText.Bool(text) ?? throw new FormatException($"--{name} must be true or false, not \"{text}\""));

    private static int ReadLimit(Dictionary<string, string> flags) =>
        !flags.TryGetValue("limit", out var text) ? UndoWire.DefaultLimit
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) && limit <= UndoWire.MaxLimit ? limit
        : throw new FormatException($"--limit must be a number up to {UndoWire.MaxLimit}, not \"{text}\"");

    private static TimeSpan ReadDuration(Dictionary<string, string> flags, string name, string otherwise) =>
        GoDuration.TryParse(flags.GetValueOrDefault(name, otherwise), out var time) && time > TimeSpan.Zero && time <= TimeSpan.FromDays(1)
            ? time
            : throw new FormatException($"--{name} must be a positive duration of at most 24h, such as {otherwise}");
}
