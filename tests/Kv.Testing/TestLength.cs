namespace Kv.Testing;

/// <summary>The level in <c>KV_TESTS</c>: <c>short</c> (the default), <c>all</c> (with the slow tests) or <c>long</c> (also full random runs).</summary>
public static class TestLength
{
    private static readonly string _level = Environment.GetEnvironmentVariable("KV_TESTS") switch
    {
        null or "" => "short",
        ("short" or "all" or "long") and var level => level,
        var other => throw new InvalidOperationException($"KV_TESTS is \"{other}\"; it may be short, all or long"),
    };

    /// <summary>Whether full runs are asked for.</summary>
    public static bool IsLong => _level == "long";

    /// <summary>Whether the slow tests run too: costly variants of a capability that also has a test in the default run.</summary>
    public static bool IncludesSlow => _level != "short";

    /// <summary>Chooses between the length for an ordinary run and the length for a full run.</summary>
    public static int Of(int brief, int full) => IsLong ? full : brief;

    /// <summary>Chooses a length for each level.</summary>
    public static int Of(int brief, int all, int full) => IsLong ? full : IncludesSlow ? all : brief;
}
