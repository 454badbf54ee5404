namespace Kv.Testing;

/// <summary>The length of random runs and faults: brief, or full with <c>KV_TESTS=long</c>, which the soak tier sets.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TestLength
{
    /// <summary>The advice for programs that use the level <c>all</c>.</summary>
    internal const string LevelAllIsObsolete = "Nothing runs a test that needs KV_TESTS=all. Run it always, or make only its length depend on IsLong.";

    private static readonly string _level = Environment.GetEnvironmentVariable("KV_TESTS") switch
    {
        null or "" => "short",
        ("short" or "all" or "long") and var level => level,
        var other => throw new InvalidOperationException($"KV_TESTS is \"{other}\"; it may be short, all or long"),
    };

    /// <summary>Whether full runs are asked for.</summary>
    public static bool IsLong => _level == "long";

    /// <summary>Whether <c>KV_TESTS</c> is <c>all</c> or <c>long</c>.</summary>
    [Obsolete(LevelAllIsObsolete)]
    public static bool IncludesSlow => _level != "short";

    /// <summary>Chooses between the length for an ordinary run and the length for a full run.</summary>
    public static int Of(int brief, int full) => IsLong ? full : brief;

    /// <summary>Chooses a length for each value of <c>KV_TESTS</c>.</summary>
    [Obsolete(LevelAllIsObsolete)]
    public static int Of(int brief, int all, int full) => _level == "all" ? all : Of(brief, full);
}
