using Xunit.v3;

namespace Kv.Testing;

/// <summary>Puts a class into a suite of the system tier, because its tests start a process or need a program, root or the git history.</summary>
/// <remarks><c>dotnet test</c> leaves them out unless a filter selects them, such as <c>--filter Tier=system</c> or <c>--filter Suite=core</c>.</remarks>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class SystemTierAttribute(Suite suite) : Attribute, ITraitAttribute
{
    /// <summary>The suite that runs the class.</summary>
    public Suite Suite => suite;

    /// <summary>Whether a class of <see cref="Suite.Timing"/> has a limit so close to the usual time that nothing may run beside it.</summary>
    public bool RunsAlone { get; set; }

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        [new("Tier", "system"), new("Suite", Suite.ToString().ToLowerInvariant()), new("Alone", RunsAlone ? "true" : "false")];
}
