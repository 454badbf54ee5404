using Xunit.v3;

namespace Kv.Testing;

/// <summary>Marks a class of the system tier that checks a promise about time, such as the length of a failover.</summary>
/// <remarks>These classes mostly wait. <c>.ci/run</c> runs them apart from the others, which keep the processors busy.</remarks>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class TimedAttribute : Attribute, ITraitAttribute
{
    /// <summary>Whether the limit is so close to the usual time that the class runs with nothing beside it.</summary>
    public bool RunsAlone { get; set; }

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Timed", RunsAlone ? "alone" : "true")];
}
