using System.Globalization;

namespace Kv.Actors.Settings;

/// <summary>
/// The number of members that the cluster should have, or the StatefulSet whose replica count gives that number. Without either, operators add and remove
/// members.
/// </summary>
/// <param name="Members">The number; 0 for none.</param>
/// <param name="StatefulSet">Name of the StatefulSet whose pods are the members; empty for none.</param>
public readonly record struct SizeSetting(int Members, string StatefulSet)
{
    private const string Kind = "statefulset/";
    private const int MaxMembers = 1000, MaxNameLength = 253;

    /// <summary>Whether members are added and removed to fit the number.</summary>
    public bool IsGiven => Members > 0 || StatefulSet is { Length: > 0 };

    /// <summary>Reads <c>3</c> or <c>statefulset/NAME</c>.</summary>
    /// <returns>Null, or a description of the valid values.</returns>
    public static string? TryParse(string text, out SizeSetting setting)
    {
        ArgumentNullException.ThrowIfNull(text);
        setting = new SizeSetting(0, "");
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= MaxMembers)
        {
            setting = new SizeSetting(number, "");
            return null;
        }

        var name = text.StartsWith(Kind, StringComparison.Ordinal) ? text[Kind.Length..] : "";
        if (name.Length is 0 or > MaxNameLength
            || !name.All(static letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter is '-' or '.') || name[0] is '-' or '.')
        {
            return $"it must be a number of members (0 leaves it to operators), or {Kind}NAME in Kubernetes";
        }

        setting = new SizeSetting(0, name);
        return null;
    }

    /// <summary>The setting as it is written.</summary>
    public override string ToString() => StatefulSet is { Length: > 0 } ? Kind + StatefulSet : Members.ToString(CultureInfo.InvariantCulture);
}
