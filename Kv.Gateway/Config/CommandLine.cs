namespace Kv.Gateway.Config;

/// <summary>
/// Parses a command line as Go's flag package does: <c>-flag=value</c>, <c>--flag=value</c>, <c>--flag value</c>; a boolean
/// stands alone or takes <c>=value</c>; if a flag is repeated, the last value wins.
/// </summary>
/// <remarks>Custom code, because System.CommandLine supports neither a single dash before a long name nor Go's rule for booleans.</remarks>
public static class CommandLine
{
    /// <summary>Parses <paramref name="arguments"/> and adds each flag with its value to <paramref name="flags"/>.</summary>
    /// <returns>Null on success; otherwise the error with Go's exit code (2 for bad syntax, 1 for an argument that is not a flag).</returns>
    public static ConfigResult.Refused? TryRead(IReadOnlyList<string> arguments, Dictionary<EtcdFlag, string> flags)
    {
        for (var i = 0; i < arguments.Count; i++)
        {
            var argument = arguments[i];
            if (argument.Length < 2 || argument[0] != '-' || argument == "--")
            {
                var word = argument == "--" ? i + 1 < arguments.Count ? arguments[i + 1] : null : argument;
                return word is null ? null : Invalid($"'{word}' is not a valid flag");
            }

            var body = argument.StartsWith("--", StringComparison.Ordinal) ? argument[2..] : argument[1..];
            if (body.Length == 0 || body[0] is '-' or '=')
            {
                return Syntax($"bad flag syntax: {argument}");
            }

            var equals = body.IndexOf('=', StringComparison.Ordinal);
            var name = equals < 0 ? body : body[..equals];
            if (EtcdFlags.Find(name) is not { } flag)
            {
                var near = EtcdFlags.Nearest(name);
                return Syntax($"flag provided but not defined: -{name}" + (near is null ? "" : $"\nDid you mean --{near}?"));
            }

            string value;
            if (equals >= 0)
            {
                value = body[(equals + 1)..];
            }
            else if (flag.Kind == FlagKind.Bool)
            {
                value = "true";
            }
            else if (++i < arguments.Count)
            {
                value = arguments[i];
            }
            else
            {
                return Syntax($"flag needs an argument: -{name}");
            }

            // etcd validates these flags after parsing, and all others during parsing.
            var late = flag.Name is "auto-compaction-mode" or "logger" or "log-format" or "metrics";
            if (!late && FlagText.Problem(flag, value) is { } problem)
            {
                return Syntax(flag.Kind == FlagKind.Bool
                    ? $"invalid boolean value \"{value}\" for -{name}: {problem}"
                    : $"invalid value \"{value}\" for flag -{name}: {problem}");
            }

            flags[flag] = value;
        }

        return null;
    }

    /// <summary>Masks the passwords in a command line, for logs and HTTP responses.</summary>
    public static IEnumerable<string> Conceal(IEnumerable<string> arguments)
    {
        ArgumentNullException.ThrowIfNull(arguments);
        var isValue = false;                                   // true when this argument is the value of a secret flag
        foreach (var argument in arguments)
        {
            var equals = argument.IndexOf('=', StringComparison.Ordinal);
            var name = equals < 0 ? argument : argument[..equals];
            var isSecret = !isValue && name.StartsWith('-') && EtcdFlags.Find(name.TrimStart('-')) is { IsSecret: true };
            yield return isValue ? EtcdFlag.Concealed : isSecret && equals >= 0 ? $"{name}={EtcdFlag.Concealed}" : argument;
            isValue = isSecret && equals < 0;
        }
    }

    private static ConfigResult.Refused Syntax(string text) => new(2, $"{text}\nSee 'kvactors --help'.");

    private static ConfigResult.Refused Invalid(string text) => ConfigResult.Refused.Flags(text);
}
