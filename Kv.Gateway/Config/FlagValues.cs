using System.Globalization;

namespace Kv.Gateway.Config;

/// <summary>Typed access to each flag's value, or to its default when the flag is not set.</summary>
/// <param name="given">Values by flag name; each is valid for its flag's kind.</param>
internal sealed class FlagValues(IReadOnlyDictionary<string, string> given)
{
    /// <summary>The values that were set explicitly.</summary>
    public IReadOnlyDictionary<string, string> Given => given;

    /// <summary>This member's name, which is never empty.</summary>
    public string MemberName => Text("name") is { Length: > 0 } name ? name : "default";

    public string Text(string name) => given.TryGetValue(name, out var text) ? text : EtcdFlags.Find(name)!.Default;

    /// <summary>Whether a boolean flag is true.</summary>
    public bool IsTrue(string name) => FlagText.Bool(Text(name)) == true;

    /// <summary>The value of a number, or of a length of time in milliseconds; at most <see cref="long.MaxValue"/>.</summary>
    public long Number(string name) => decimal.ToInt64(Math.Min(long.MaxValue, decimal.Parse(Text(name), CultureInfo.InvariantCulture)));

    /// <summary>The value of a duration.</summary>
    public TimeSpan Duration(string name) => GoDuration.TryParse(Text(name), out var span) ? span : TimeSpan.Zero;

    /// <summary>The parts of a comma-separated list.</summary>
    public IReadOnlyList<string> List(string name) => FlagText.List(Text(name));

    /// <summary>The URLs in a comma-separated list.</summary>
    public IReadOnlyList<KvUrl> Urls(string name) => Text(name).Length > 0 && KvUrl.TryParseList(Text(name), out var urls) is null ? urls : [];
}
