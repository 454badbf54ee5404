using System.Text.RegularExpressions;
using static Kv.Actors.Settings.HoconLimits;
using static Kv.Actors.Settings.HoconNode;

namespace Kv.Actors.Settings;

/// <summary>Reads a HOCON text into a tree whose substitutions are not resolved yet. Anything outside this grammar is refused with its line.</summary>
/// <remarks><code>
///  text       settings | { settings }
///  settings   setting …                          separated by line ends or commas; none is needed after KEY { … }
///  setting    key { settings } | key = value | key : value
///  key        words and quoted strings, with dots between the names
///  value      words, strings, ${path}, ${?path} and lists on one line | sections and substitutions on one line
///  list       [ value … ]                        separated by line ends or a comma
/// </code></remarks>
internal sealed partial class HoconReader(string text, HoconLimits limits)
{
    private readonly HoconTokens _token = new(text, limits);
    private readonly Section _root = new(line: 1);

    [GeneratedRegex(""" "(?<name>[^"]*)" | (?<name>[^".\s](?:[^".]*[^".\s])?) """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex NameInPath { get; }

    private bool IsAtText => _token.Kind is HoconToken.Word or HoconToken.Quoted or HoconToken.Raw;

    private bool IsAtEndOfValue => _token.Kind is HoconToken.Newline or HoconToken.End || _token.Is(",") || _token.Is("}") || _token.Is("]");

    /// <exception cref="FormatException">The text is malformed.</exception>
    public Section Read()
    {
        _token.SkipBlank();
        if (_token.Is("{"))
        {
            ReadSection(_root, path: []);
            _token.SkipBlank();
        }

        ReadSettings(_root, path: []);
        return _token.Kind == HoconToken.End ? _root : throw Error(_token.Line, $"'{_token.Text}' closes nothing");
    }

    private static Section OpenSection(Section parent, string name, int line)
    {
        var earlier = parent.Keys.GetValueOrDefault(name);
        if ((earlier as Section ?? (earlier as Reassigned)?.Later as Section) is { } open)
        {
            return open;
        }

        var section = new Section(line);
        parent.Keys[name] = earlier is null or Text or Items ? section : new Reassigned(earlier, section);
        return section;
    }

    private static void Assign(Section parent, string name, List<HoconNode> parts)
    {
        if (parts is [.., Text { IsSpace: true }])
        {
            parts.RemoveAt(parts.Count - 1);
        }

        if (parts is not [var first, ..])
        {
            return;
        }

        var value = parts.Count == 1 ? first : new Joined(first.Line, [.. parts]);
        var mayKeepEarlier = parts.TrueForAll(static part => part is Substitution or Text { IsSpace: true });
        parent.Keys[name] = mayKeepEarlier && parent.Keys.TryGetValue(name, out var earlier) ? new Reassigned(earlier, value) : value;
        parts.Clear();
    }

    /// <param name="path">The section's path; null in a list.</param>
    private Section ReadSection(Section section, string[]? path) => limits.Nested(_token.Line, () =>
    {
        var line = _token.Line;
        _token.Advance();
        ReadSettings(section, path);
        Close("{", "}", line);
        return section;
    });

    private void ReadSettings(Section section, string[]? path)
    {
        _token.SkipBlank();
        while (_token.Kind != HoconToken.End && !_token.Is("}") && !_token.Is("]"))
        {
            if (!_token.TrySkip(","))
            {
                ReadSetting(section, path);
                _token.SkipBlank();
            }
        }
    }

    private void ReadSetting(Section section, string[]? path)
    {
        var (line, firstWord) = (_token.Line, _token.Text);
        var names = ReadKey();
        _token.SkipBlank();
        var isSection = _token.Is("{");
        var hasValue = isSection || _token.TrySkip("=") || _token.TrySkip(":");
        if (!hasValue || IsAtEndOfValue)
        {
            throw NoValue(firstWord, line);
        }

        var parent = names.SkipLast(1).Aggregate(section, (outer, name) => OpenSection(outer, name, line));
        string[]? fullPath = path is null ? null : [.. path, .. names];
        limits.Count(line, values: (fullPath?.Length ?? 0) / 8);
        if (isSection)
        {
            ReadSection(OpenSection(parent, names[^1], line), fullPath);
        }
        else
        {
            ReadValue(parent, names[^1], fullPath, firstWord);
        }
    }

    private List<string> ReadKey()
    {
        if (!IsAtText)
        {
            throw Unexpected($"unexpected '{_token.Text}': a setting begins with its key", key: "");
        }

        List<string> names = [];
        List<string> pieces = [];
        for (; IsAtText || _token.Kind == HoconToken.Space; _token.Advance())
        {
            var split = _token.Kind == HoconToken.Word ? _token.Text.Split('.', MaxDepth + 2) : [HoconStrings.TextOf(_token, key: "")];
            pieces.Add(split[0]);
            foreach (var piece in split.Skip(1))
            {
                EndName();
                pieces.Add(piece);
            }
        }

        EndName();
        return names;

        void EndName()
        {
            names.Add(string.Concat(pieces).Trim());
            pieces.Clear();
            limits.Count(_token.Line);
            if (names.Count > MaxDepth)
            {
                throw Error(_token.Line, FormattableString.Invariant($"a key has more than {MaxDepth} names"));
            }
        }
    }

    /// <summary>Reads the parts of a value, and assigns them. A section among them is merged into the key like a setting of its own.</summary>
    /// <param name="key">The key as it is written, for errors.</param>
    /// <param name="list">The list that the value is an item of, if any.</param>
    private void ReadValue(Section parent, string name, string[]? path, string key, Items? list = null)
    {
        List<HoconNode> parts = [];
        var (hasSection, hasText) = (false, false);
        while (!IsAtEndOfValue)
        {
            if (_token.Kind == HoconToken.Space)
            {
                parts.AddRange(parts is [.., not Text { IsSpace: true }] ? [new Text(_token.Line, _token.Text, isSpace: true)] : []);
                _token.Advance();
            }
            else if (_token.Kind == HoconToken.Substitution)
            {
                parts.Add(ReadSubstitution(path, parent.Keys.GetValueOrDefault(name)));
            }
            else if (_token.Is("{") && !hasText)
            {
                hasSection = true;
                Assign(parent, name, parts);
                ReadSection(OpenSection(parent, name, _token.Line), path);
            }
            else if ((IsAtText || _token.Is("[")) && !hasSection)
            {
                hasText = true;
                parts.Add(IsAtText ? ReadText(key) : ReadList(key));
            }
            else if (_token.Is("=") && list?.Line < _token.Line)
            {
                throw Error(list.Line, $"'[' has no ']' before the '=' in line {_token.Line}: close the list, or put a value with '=' in quotes");
            }
            else
            {
                var advice = _token.Kind == HoconToken.Sign ? $", and put a value with '{_token.Text}' in quotes" : "";
                throw Unexpected($"unexpected '{_token.Text}' after {key}: write one KEY = VALUE on each line{advice}", key);
            }
        }

        Assign(parent, name, parts);
    }

    private Text ReadText(string key)
    {
        var read = new Text(_token.Line, HoconStrings.TextOf(_token, key));
        _token.Advance();
        return read;
    }

    private Substitution ReadSubstitution(string[]? ownPath, HoconNode? earlier)
    {
        var (line, isOptional) = (_token.Line, _token.Text[2] == '?');
        var names = NameInPath.Matches(_token.Text[(isOptional ? 3 : 2)..^1]).Take(MaxDepth + 1);
        string[] path = [.. names.Select(static name => name.Groups["name"].Value)];
        if (path.Length is 0 or > MaxDepth)
        {
            throw Error(line, "a substitution names a key or an environment variable: write ${NAME} or ${?NAME}");
        }

        limits.Count(line, values: path.Length);
        _token.Advance();
        var isOfOwnKey = ownPath is not null && path.SequenceEqual(ownPath);
        return new Substitution(line, path, isOptional) { IsOfOwnKey = isOfOwnKey, Earlier = isOfOwnKey ? earlier : null };
    }

    private Items ReadList(string key) => limits.Nested(_token.Line, () =>
    {
        var list = new Items(_token.Line, []);
        _token.TrySkip("[");
        while (!IsAtEndOfValue)
        {
            var holder = new Section(_token.Line);
            ReadValue(holder, name: "", path: null, key, list);
            list.Values.Add(holder.Keys[""]);
            _token.SkipBlank();
            _token.TrySkip(",");
        }

        if (_token.Is(","))
        {
            throw Error(_token.Line, $"the list of {key} has a comma without a value before it");
        }

        Close("[", "]", list.Line);
        return list;
    });

    private void Close(string opening, string closing, int line)
    {
        if (!_token.Is(closing))
        {
            throw Error(line, $"'{opening}' has no '{closing}'");
        }

        _token.Advance();
    }

    private FormatException NoValue(string key, int line) => key switch
    {
        "include" => Error(line, "include is not supported: put all settings into one file"),
        [';', ..] or "/" when key != "/" || _token.Is("*") => Error(line, "a comment begins with # or //"),
        _ when HoconStrings.FindMistake(_token, key) is { } mistake => Error(_token.Line, mistake),
        _ => Error(line, $"{key} has no value: write {key} = VALUE"),
    };

    private FormatException Unexpected(string problem, string key) => Error(_token.Line, HoconStrings.FindMistake(_token, key) ?? problem);
}
