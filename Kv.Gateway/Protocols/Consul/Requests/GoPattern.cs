using System.Text.RegularExpressions;

namespace Kv.Gateway.Consul.Requests;

/// <summary>A regular expression in a filter. As in Go, matching takes linear time, and there are no backreferences or lookarounds.</summary>
internal sealed class GoPattern
{
    /// <summary>Linear time can still be long for a large expression on a large text.</summary>
    private static readonly TimeSpan _longestMatch = TimeSpan.FromSeconds(2);

    /// <summary>Go's syntax that .NET lacks or reads differently, with its translation.</summary>
    private static readonly (string Go, string Net)[] _translations =
    [
        ("(?P<", "(?<"), ("[:alnum:]", "0-9A-Za-z"), ("[:alpha:]", "A-Za-z"), ("[:ascii:]", @"\x00-\x7F"), ("[:blank:]", @"\t "),
        ("[:cntrl:]", @"\x00-\x1F\x7F"), ("[:digit:]", "0-9"), ("[:graph:]", "!-~"), ("[:lower:]", "a-z"), ("[:print:]", " -~"),
        ("[:punct:]", @"!-/:-@\x5B-`{-~"), ("[:space:]", @"\t-\r "), ("[:upper:]", "A-Z"), ("[:word:]", "0-9A-Za-z_"), ("[:xdigit:]", "0-9A-Fa-f"),
    ];

    private readonly Regex _regex;

    /// <exception cref="FormatException">The expression is invalid or too large.</exception>
    public GoPattern(string pattern)
    {
        try
        {
            var translated = _translations.Aggregate(pattern, static (text, pair) => text.Replace(pair.Go, pair.Net, StringComparison.Ordinal));
            _regex = translated.Contains("[:^", StringComparison.Ordinal)
                ? throw new NotSupportedException("write [^[:name:]] instead of [[:^name:]]")
                : new Regex(translated, RegexOptions.CultureInvariant | RegexOptions.NonBacktracking, _longestMatch);
        }
        catch (Exception wrong) when (wrong is ArgumentException or NotSupportedException)
        {
            throw new FormatException($"Failed to compile regular expression \"{pattern}\": {wrong.Message}", wrong);
        }
    }

    /// <summary>Whether the expression matches anywhere in a text.</summary>
    /// <exception cref="ConsulRefusal">Matching takes too long.</exception>
    public bool IsMatch(string text)
    {
        try
        {
            return _regex.IsMatch(text);
        }
        catch (RegexMatchTimeoutException)
        {
            throw ConsulRefusal.BadRequest($"the regular expression \"{_regex}\" takes too long");
        }
    }
}
