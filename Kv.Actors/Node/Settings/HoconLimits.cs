namespace Kv.Actors.Settings;

/// <summary>Bounds the memory and the stack for one HOCON text. A few substitutions can expand to any size.</summary>
internal sealed class HoconLimits
{
    public const int MaxValues = 250_000, MaxDepth = 100;

    /// <summary>A text counts as one more value for this many characters.</summary>
    public const int CharactersPerValue = 64;

    private long _values;
    private int _depth;

    /// <summary>Creates the error for a line.</summary>
    public static FormatException Error(int line, string problem) => new(FormattableString.Invariant($"line {line}: {problem}"));

    /// <summary>Counts values that are read or copied.</summary>
    public void Count(int line, long values = 1, long characters = 0)
    {
        _values += values + (characters / CharactersPerValue);
        if (_values > MaxValues)
        {
            throw Error(line, FormattableString.Invariant($"the settings are too large: with their substitutions, they exceed {MaxValues} words and values"));
        }
    }

    /// <summary>Runs a step one level deeper.</summary>
    public T Nested<T>(int line, Func<T> step)
    {
        if (++_depth > MaxDepth)
        {
            throw Error(line, FormattableString.Invariant($"sections, lists and substitutions are nested more than {MaxDepth} deep"));
        }

        var result = step();
        _depth--;
        return result;
    }
}
