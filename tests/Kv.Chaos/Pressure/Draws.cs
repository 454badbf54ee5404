namespace Kv.Chaos.Pressure;

/// <summary>The random choices of a plan.</summary>
internal static class Draws
{
    /// <summary>Picks one choice. Repeat a choice to make it more likely.</summary>
    public static T OneOf<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    public static bool Chance(this Random random, double probability) => random.NextDouble() < probability;
}
