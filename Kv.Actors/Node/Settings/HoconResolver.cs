using Akka.Configuration;
using Akka.Configuration.Hocon;
using static Kv.Actors.Settings.HoconLimits;
using static Kv.Actors.Settings.HoconNode;

namespace Kv.Actors.Settings;

/// <summary>Resolves the substitutions of a HOCON text, and creates Akka's configuration from the result.</summary>
/// <remarks>A substitution gets the last value of its key, or else the environment variable of that name. An optional one may have neither.</remarks>
internal sealed class HoconResolver(Section root, Func<string, string?> environment, HoconLimits limits)
{
    private readonly Dictionary<HoconNode, HoconNode?> _resolved = [];
    private readonly HashSet<HoconNode> _begun = [];

    /// <exception cref="FormatException">A substitution has no value or refers to itself, or the result is too large.</exception>
    public Config ToConfig() => new(new HoconRoot(ToValue(Resolve(root)!)));

    /// <returns>Null if the node has only optional substitutions without a value.</returns>
    private HoconNode? Resolve(HoconNode? node)
    {
        if (node is null or Text)
        {
            return node;
        }

        if (_resolved.TryGetValue(node, out var known))
        {
            return known;
        }

        if (!_begun.Add(node))
        {
            throw Error(node.Line, "this value refers to itself through substitutions");
        }

        return _resolved[node] = limits.Nested(node.Line, () => node switch
        {
            Items list => new Items(node.Line, [.. list.Values.Select(Resolve).OfType<HoconNode>()]),
            Section section => ResolveKeys(section),
            Substitution substitution => Substitute(substitution),
            Joined joined => Join([.. joined.Parts.Select(Resolve).OfType<HoconNode>()], node.Line),
            _ => Choose((Reassigned)node),
        });
    }

    private Section ResolveKeys(Section section)
    {
        var result = new Section(section.Line);
        foreach (var (name, value) in section.Keys)
        {
            if (Resolve(value) is { } resolved)
            {
                result.Keys.Add(name, resolved);
            }
        }

        return result;
    }

    private HoconNode? Substitute(Substitution substitution)
    {
        var target = substitution.IsOfOwnKey ? substitution.Earlier : substitution.Path.Aggregate((HoconNode?)root, FindKey);
        var name = string.Join('.', substitution.Path);
        var value = Resolve(target) ?? (environment(name) is { } variable ? new Text(substitution.Line, variable) : null);
        return value is not null || substitution.IsOptional
            ? value
            : throw Error(substitution.Line, $"${{{name}}} is neither a key in this text nor an environment variable. ${{?{name}}} may be missing");
    }

    /// <summary>Finds a key without resolving its siblings, one of which may be asking for it.</summary>
    private HoconNode? FindKey(HoconNode? parent, string name)
    {
        if (parent is not Reassigned { Later: Section later } both)
        {
            return (parent as Section ?? Resolve(parent) as Section)?.Keys.GetValueOrDefault(name);
        }

        limits.Count(both.Line);
        var earlier = limits.Nested(both.Line, () => FindKey(both.Earlier, name));
        var own = later.Keys.GetValueOrDefault(name);
        return earlier is null || own is null ? own ?? earlier : new Reassigned(earlier, own);
    }

    private HoconNode? Choose(Reassigned both) => Resolve(both.Later) switch
    {
        null => Resolve(both.Earlier),
        Section later when Resolve(both.Earlier) is Section earlier => Merge(earlier, later),
        var later => later,
    };

    private HoconNode? Join(List<HoconNode> parts, int line)
    {
        var values = parts.FindAll(static part => part is not Text { IsSpace: true });
        if (values.Count == 0)
        {
            return null;
        }

        if (values.TrueForAll(static value => value is Section))
        {
            return values.Cast<Section>().Aggregate(Merge);
        }

        if (values.TrueForAll(static value => value is Items))
        {
            limits.Count(line, values.Cast<Items>().Sum(static list => (long)list.Values.Count));
            return new Items(line, [.. values.Cast<Items>().SelectMany(static list => list.Values)]);
        }

        if (!values.TrueForAll(static value => value is Text))
        {
            throw Error(line, "a value joins text with a list or a section. Put text with brackets in quotes");
        }

        limits.Count(line, characters: parts.Cast<Text>().Sum(static text => (long)text.Value.Length));
        return new Text(line, string.Concat(parts.Cast<Text>().Select(static text => text.Value)));
    }

    private Section Merge(Section earlier, Section later) => limits.Nested(later.Line, () =>
    {
        limits.Count(later.Line, values: 1 + earlier.Keys.Count + later.Keys.Count);
        var merged = new Section(later.Line);
        foreach (var (name, value) in earlier.Keys.Concat(later.Keys))
        {
            merged.Keys[name] = (merged.Keys.GetValueOrDefault(name), value) is (Section first, Section second) ? Merge(first, second) : value;
        }

        return merged;
    });

    private HoconValue ToValue(HoconNode node) => limits.Nested(node.Line, () =>
    {
        limits.Count(node.Line, characters: (node as Text)?.Value.Length ?? 0);
        var value = new HoconValue();
        value.AppendValue(node switch
        {
            Text text => new HoconLiteral { Value = text.Value },
            Items list => ToArray(list),
            _ => ToObject((Section)node),
        });
        return value;
    });

    private HoconArray ToArray(Items list) => [.. list.Values.Select(ToValue)];

    private HoconObject ToObject(Section section)
    {
        var result = new HoconObject();
        foreach (var (name, value) in section.Keys)
        {
            limits.Count(value.Line, values: 0, characters: name.Length);
            result.Items[name] = ToValue(value);
        }

        return result;
    }
}
