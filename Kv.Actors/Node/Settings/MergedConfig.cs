using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Kv.Actors.Settings;

/// <summary>HOCON with its fallbacks merged into one tree, for sections that are read from a single tree.</summary>
/// <remarks>
/// Akka's <c>Config</c> keeps every fallback in addition to the merged tree. It then reads a section from each of them and compares the results, for every
/// dispatcher and every actor with a stash. That takes a tenth of an actor system's start time.
/// </remarks>
internal sealed class MergedConfig(Config merged) : Config(new HoconRoot(merged.Root))
{
    /// <inheritdoc/>
    public override Config WithFallback(Config fallback) => new MergedConfig(base.WithFallback(fallback));
}
