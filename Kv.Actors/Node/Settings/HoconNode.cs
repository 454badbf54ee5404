namespace Kv.Actors.Settings;

/// <summary>A value of a HOCON text. A resolved one consists only of texts, lists and sections.</summary>
internal abstract class HoconNode(int line)
{
    public int Line => line;

    /// <param name="isSpace">Whether it is the white space between two other parts of a value.</param>
    internal sealed class Text(int line, string value, bool isSpace = false) : HoconNode(line)
    {
        public string Value => value;

        public bool IsSpace => isSpace;
    }

    internal sealed class Items(int line, List<HoconNode> values) : HoconNode(line)
    {
        public List<HoconNode> Values => values;
    }

    internal sealed class Section(int line) : HoconNode(line)
    {
        public OrderedDictionary<string, HoconNode> Keys { get; } = new(StringComparer.Ordinal);
    }

    /// <summary><c>${path}</c> or <c>${?path}</c>.</summary>
    internal sealed class Substitution(int line, string[] path, bool isOptional) : HoconNode(line)
    {
        public string[] Path => path;

        public bool IsOptional => isOptional;

        /// <summary>Whether it names the key that it is assigned to, and so means <see cref="Earlier"/>.</summary>
        public bool IsOfOwnKey { get; init; }

        /// <summary>The value of its own key before the assignment; null if there was none.</summary>
        public HoconNode? Earlier { get; init; }
    }

    /// <summary>Several values on one line.</summary>
    internal sealed class Joined(int line, List<HoconNode> parts) : HoconNode(line)
    {
        public List<HoconNode> Parts => parts;
    }

    /// <summary>Two assignments to one key. The later value wins if it exists, and two sections are merged.</summary>
    internal sealed class Reassigned(HoconNode earlier, HoconNode later) : HoconNode(later.Line)
    {
        public HoconNode Earlier => earlier;

        public HoconNode Later => later;
    }
}
