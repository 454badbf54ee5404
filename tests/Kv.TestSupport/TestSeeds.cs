using System.Globalization;

namespace Kv.Testing;

/// <summary>The seeds of random tests. They are the same in every run, unless <c>KV_SEED</c> sets another first seed, as the soak tier does.</summary>
internal static class TestSeeds
{
    private const int LargestFirst = 1_000_000_000;

    /// <summary>The first seed: <c>KV_SEED</c>, or 1.</summary>
    public static int First { get; } = Environment.GetEnvironmentVariable("KV_SEED") switch
    {
        null or "" => 1,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed) && seed is > 0 and <= LargestFirst => seed,
        var other => throw new InvalidOperationException($"KV_SEED is \"{other}\"; it must be a number from 1 to {LargestFirst}"),
    };

    /// <summary>Returns consecutive seeds, beginning with <see cref="First"/>.</summary>
    /// <param name="brief">Their number in the default and system tiers.</param>
    /// <param name="full">Their number in the soak tier.</param>
    public static IEnumerable<int> Of(int brief, int full) => Enumerable.Range(First, TestLength.Of(brief, full));
}
