using FsCheck;
using Kv.Testing;

namespace Kv.Actors.Tests;

/// <summary>Checks FsCheck's properties with the tests' seed. FsCheck's own default draws a new seed for each run.</summary>
internal static class SeededProperty
{
    /// <summary>The increment of FsCheck's generator, which must be odd.</summary>
    private const ulong Gamma = 0x9E3779B97F4A7C15;

    /// <summary>Throws with the smallest counterexample if the property does not hold.</summary>
    public static void CheckSeeded(this Property property) =>
        Check.One(Config.QuickThrowOnFailure.WithReplay((ulong)TestSeeds.First, Gamma), property);
}
