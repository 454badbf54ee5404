using System.Text.RegularExpressions;

namespace Kv.Actors.Settings;

/// <summary>The kinds of tokens. Each but the last is a group of <see cref="HoconTokens"/>' pattern.</summary>
internal enum HoconToken
{
    /// <summary>A comment, or an invisible mark such as the BOM of a file that was appended.</summary>
    Ignored,
    Newline,
    Space,
    Raw,
    Quoted,
    Substitution,
    Word,
    Sign,
    End,
}

/// <summary>Splits a HOCON text into tokens, and stands on one of them.</summary>
internal sealed partial class HoconTokens
{
    private static readonly HoconToken[] _groups = Enum.GetValues<HoconToken>()[..^1];

    private readonly string _text;
    private readonly HoconLimits _limits;
    private int _next;

    public HoconTokens(string text, HoconLimits limits)
    {
        (_text, _limits) = (text, limits);
        if (text.IndexOf('\0', StringComparison.Ordinal) is >= 0 and var nul)
        {
            throw new FormatException($"line {text.AsSpan(0, nul).Count('\n') + 1} has a NUL character: save the file as UTF-8");
        }

        Advance();
    }

    public HoconToken Kind { get; private set; }

    public string Text { get; private set; } = "";

    /// <summary>The line on which the token begins.</summary>
    public int Line { get; private set; } = 1;

    /// <summary>The text from the token to the end of its line.</summary>
    public ReadOnlySpan<char> RestOfLine =>
        _text.AsSpan(_next - Text.Length) is var rest && rest.IndexOfAny('\r', '\n') is >= 0 and var end ? rest[..end] : rest;

    [GeneratedRegex(""""
        \G(?:
          (?<Ignored>(?:\#|//)[^\r\n\u0085\u2028\u2029]* | [\uFEFF\u200B]+)
        | (?<Newline>\r\n | [\r\n\u0085\u2028\u2029])
        | (?<Space>[^\S\r\n\u0085\u2028\u2029]+)
        | (?<Raw>"""(?s:.*?)"{3,})
        | (?<Quoted>(?!""")"(?>(?:[^"\\\r\n]+|\\.)*)")
        | (?<Substitution>\$\{[^{}\r\n]*\})
        | (?<Word>(?>(?:[^\s/+$"{}\[\]:=,\#`^?!@*&\\\uFEFF\u200B\u201C-\u201E]+ | /(?!/) | \+(?!=))+))
        | (?<Sign>""" | \+= | (?s:.))
        )
        """", RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Pattern { get; }

    public bool Is(string sign) => Kind == HoconToken.Sign && Text == sign;

    /// <summary>Moves to the next token that is not ignored.</summary>
    public void Advance()
    {
        do
        {
            Line += Kind == HoconToken.Newline ? 1 : Text.AsSpan().Count('\n');
            var match = Pattern.Match(_text, _next);
            Kind = match.Success ? Array.Find(_groups, group => match.Groups[1 + (int)group].Success) : HoconToken.End;
            Text = match.Value;
            _next += match.Length;
        }
        while (Kind == HoconToken.Ignored);

        if (Kind is not (HoconToken.Newline or HoconToken.Space))
        {
            _limits.Count(Line, characters: Text.Length);
        }
    }

    /// <summary>Moves past white space and line ends.</summary>
    public void SkipBlank()
    {
        while (Kind is HoconToken.Space or HoconToken.Newline)
        {
            Advance();
        }
    }

    /// <summary>Moves past a sign and the blank text after it.</summary>
    /// <returns>False if the token is another one.</returns>
    public bool TrySkip(string sign)
    {
        if (!Is(sign))
        {
            return false;
        }

        Advance();
        SkipBlank();
        return true;
    }
}
