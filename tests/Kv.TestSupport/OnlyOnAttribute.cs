using Xunit.v3;

namespace Kv.Testing;

/// <summary>Marks a test of one system's own behaviour. On other systems, the filter in Directory.Build.targets leaves it out.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class OnlyOnAttribute(Systems systems) : Attribute, ITraitAttribute
{
    public Systems Systems => systems;

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("OnlyOn", Systems.ToString())];
}

internal enum Systems
{
    Linux,

    /// <summary>Linux and macOS.</summary>
    Unix,
    Windows,
}
