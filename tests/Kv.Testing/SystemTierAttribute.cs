using Xunit.v3;

namespace Kv.Testing;

/// <summary>Puts tests into the system tier, because they start a process or need a program, root or the git history.</summary>
/// <remarks><c>dotnet test</c> leaves them out unless a filter selects them, such as <c>--filter Tier=system</c>.</remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Assembly)]
internal sealed class SystemTierAttribute : Attribute, ITraitAttribute
{
    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "system")];
}
