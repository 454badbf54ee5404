namespace Kv.Testing.History;

/// <summary>A broken rule that a checker has found.</summary>
/// <param name="Rule">A short name of the rule.</param>
/// <param name="Text">A description with revisions and times.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Violation(string Rule, string Text)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Rule}: {Text}";
}
