using System.Collections.Concurrent;
using System.Reflection;
using Akka.Configuration;
using HarmonyLib;

namespace Kv.Simulation.Machines;

/// <summary>Caches the parsed default configuration of Akka's assemblies.</summary>
/// <remarks>
/// Every actor system parses them again, and a seed starts dozens: it was a third of all the simulation's time. Akka.NET has no way to hand
/// them over, so <see cref="ConfigurationFactory.FromResource(string, Assembly)"/> is patched, in this process alone.
/// </remarks>
internal static class ParsedOnce
{
    private static readonly ConcurrentDictionary<(string Resource, Assembly Assembly), Config> _parsed = new();
    private static readonly Lazy<bool> _installed = new(Patch);

    /// <summary>From now on each is parsed once.</summary>
    public static void Install() => _ = _installed.Value;

    private static bool Patch()
    {
        var parse = AccessTools.Method(typeof(ConfigurationFactory), nameof(ConfigurationFactory.FromResource), [typeof(string), typeof(Assembly)]);
        new Harmony("kv.simulation").Patch(parse, new HarmonyMethod(Find), new HarmonyMethod(Keep));
        return true;
    }

    // Harmony passes the arguments by these names, and skips the original method when the patch supplies a result.
#pragma warning disable CA1707, IDE1006
    private static bool Find(string resourceName, Assembly assembly, ref Config? __result) => !_parsed.TryGetValue((resourceName, assembly), out __result);

    private static void Keep(string resourceName, Assembly assembly, Config __result) => _parsed.TryAdd((resourceName, assembly), __result);
#pragma warning restore CA1707, IDE1006
}
