using Kv.Testing;

namespace Kv.Simulation;

/// <summary>The seeds of <see cref="TestSeeds"/>, in the simulation's type.</summary>
internal static class SimSeeds
{
    /// <summary>The first seed.</summary>
    public static ulong First => (ulong)TestSeeds.First;

    /// <inheritdoc cref="TestSeeds.Of"/>
    public static IEnumerable<ulong> Of(int brief, int full) => TestSeeds.Of(brief, full).Select(static seed => (ulong)seed);
}
