namespace Kv.Testing.History;

/// <summary>The state of a key as answers show it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KeyRecord(string Key, string Value, long CreateRevision, long ModRevision, long Version, long Lease)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"{Key}={Value}"
            + (ModRevision == 0 ? "" : $" (mod {ModRevision}, create {CreateRevision}, version {Version}{(Lease == 0 ? "" : $", lease {Lease:x}")})");
}
