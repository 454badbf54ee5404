using System.Text;
using System.Text.Json;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Parses the expression of a <see cref="ConsulFilter"/>.</summary>
/// <remarks><code>
///  or       and { "or" and }
///  and      not { "and" not }
///  not      "not" not | "(" or ")" | field operator value | field "is" ["not"] "empty" | value ["not"] "in" field
///  field    word { "." word | "[" "text" "]" } | "/json/pointer"
///  value    word | number | "text" | `text`
/// </code></remarks>
internal sealed class FilterParser(string text, JsonElement fields, FilterBudget budget)
{
    /// <summary>Limit of nested parentheses and negations, which protects the stack.</summary>
    private const int MaxDepth = 100;

    /// <summary>Limit of regular expressions, which are costly to compile.</summary>
    private const int MaxPatterns = 64;

    private int _at;
    private int _patterns;
    private int _depth;

    /// <summary>Parses the whole text.</summary>
    /// <exception cref="FormatException">The expression is invalid.</exception>
    public Func<JsonElement, bool> Parse()
    {
        var test = Or();
        Skip();
        return _at == text.Length ? test : throw Unexpected();
    }

    private Func<JsonElement, bool> Or()
    {
        var left = And();
        while (TryWord("or"))
        {
            var (one, other) = (left, And());
            left = item => one(item) || other(item);
        }

        return left;
    }

    private Func<JsonElement, bool> And()
    {
        var left = Not();
        while (TryWord("and"))
        {
            var (one, other) = (left, Not());
            left = item => one(item) && other(item);
        }

        return left;
    }

    private Func<JsonElement, bool> Not()
    {
        if (++_depth > MaxDepth)
        {
            throw new FormatException($"more than {MaxDepth} nested expressions");
        }

        Func<JsonElement, bool> test;
        if (TryWord("not"))
        {
            test = Negated(Not());
        }
        else if (TrySign("("))
        {
            test = Or();
            if (!TrySign(")"))
            {
                throw Unexpected();
            }
        }
        else
        {
            test = Comparison();
        }

        _depth--;
        return test;
    }

    private Func<JsonElement, bool> Comparison()
    {
        Skip();
        var begin = _at;
        var isText = _at < text.Length && text[_at] is '"' or '`';
        var quoted = isText ? Text() : null;
        var path = quoted is null ? Field() : PathOf(quoted);
        var first = quoted ?? text[begin.._at];
        if (TryWord("in"))
        {
            return Compare(Field(), "contains", first);
        }

        if (TryWord("is"))
        {
            var isNot = TryWord("not");
            return TryWord("empty") ? Compare(path, "is empty", "", isNot) : throw Unexpected();
        }

        if (TrySign("=="))
        {
            return Compare(path, "==", Value());
        }

        if (TrySign("!="))
        {
            return Compare(path, "==", Value(), isNegated: true);
        }

        var isNegated = TryWord("not");
        if (isNegated && TryWord("in"))
        {
            return Compare(Field(), "contains", first, isNegated: true);
        }

        return TryWord("contains") ? Compare(path, "contains", Value(), isNegated)
            : TryWord("matches") ? Compare(path, "matches", Pattern(), isNegated)
            : throw Unexpected();
    }

    private static Func<JsonElement, bool> Negated(Func<JsonElement, bool> test) => item => !test(item);

    /// <summary>Splits a JSON pointer (RFC 6901). Any other text names one field.</summary>
    private static string[] PathOf(string quoted) => !quoted.StartsWith('/') ? [quoted]
        : [.. quoted[1..].Split('/').Select(static part => part.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal))];

    /// <summary>Creates the predicate of a comparison. Its compilation and each evaluation count towards the budget.</summary>
    private Func<JsonElement, bool> Compare(string[] path, string operation, string value, bool isNegated = false)
    {
        var test = budget.Spend(operand => ConsulFilter.Compare(fields, path, operation, operand, isNegated), value);
        return item => budget.Spend(test, item);
    }

    private string Pattern() => ++_patterns <= MaxPatterns ? Value() : throw new FormatException($"more than {MaxPatterns} regular expressions");

    private string[] Field()
    {
        Skip();
        if (_at < text.Length && text[_at] == '"')
        {
            return PathOf(Text());
        }

        var path = new List<string> { Word() };
        while (_at < text.Length)
        {
            if (text[_at] == '.')
            {
                _at++;
                path.Add(Word());
            }
            else if (text[_at] == '[')
            {
                _at++;
                path.Add(Text());
                if (!TrySign("]"))
                {
                    throw Unexpected();
                }
            }
            else
            {
                break;
            }
        }

        return [.. path];
    }

    private string Value()
    {
        Skip();
        if (_at < text.Length && text[_at] is '"' or '`')
        {
            return Text();
        }

        var begin = _at;
        while (_at < text.Length && !char.IsWhiteSpace(text[_at]) && text[_at] is not (')' or '('))
        {
            _at++;
        }

        return _at > begin ? text[begin.._at] : throw Unexpected();
    }

    private string Text()
    {
        Skip();
        if (_at >= text.Length || text[_at] is not ('"' or '`'))
        {
            throw Unexpected();
        }

        var (quote, value) = (text[_at++], new StringBuilder());
        for (; _at < text.Length && text[_at] != quote; _at++)
        {
            var isEscape = text[_at] == '\\' && quote == '"' && _at + 1 < text.Length;
            value.Append(isEscape ? Unescape(text[++_at]) : text[_at]);
        }

        return _at++ < text.Length ? value.ToString() : throw new FormatException("Unterminated string literal");
    }

    private static char Unescape(char letter) => letter switch
    {
        '\\' or '"' => letter,
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        _ => throw new FormatException($"invalid escape \\{letter} in a string: write a regular expression between backticks"),
    };

    private string Word()
    {
        Skip();
        var begin = _at;
        while (_at < text.Length && IsOfWord(text[_at]))
        {
            _at++;
        }

        return _at > begin ? text[begin.._at] : throw Unexpected();
    }

    private bool TryWord(string word)
    {
        Skip();
        var end = _at + word.Length;
        if (string.CompareOrdinal(text, _at, word, 0, word.Length) != 0 || (end < text.Length && IsOfWord(text[end])))
        {
            return false;
        }

        _at = end;
        return true;
    }

    private bool TrySign(string sign)
    {
        Skip();
        if (string.CompareOrdinal(text, _at, sign, 0, sign.Length) != 0)
        {
            return false;
        }

        _at += sign.Length;
        return true;
    }

    private void Skip()
    {
        while (_at < text.Length && char.IsWhiteSpace(text[_at]))
        {
            _at++;
        }
    }

    private static bool IsOfWord(char letter) => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-' or '/';

    private FormatException Unexpected() => new(_at < text.Length ? $"1:{_at + 1} ({_at}): no match found" : "unexpected end of the expression");
}
