using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Shared;

/// <summary>An error of the store, such as a missing leader or a missing permission.</summary>
internal sealed record StoreError(KvError Code) : AdapterError
{
    /// <summary>The caller may not access a key.</summary>
    public static StoreError PermissionDenied { get; } = new(KvError.PermissionDenied);

    /// <summary>The NOSPACE alarm is raised, so only deletions are possible.</summary>
    public static StoreError NoSpace { get; } = new(KvError.NoSpace);

    /// <summary>Wraps an error code; returns null for <see cref="KvError.None"/>.</summary>
    public static StoreError? Of(KvError code) => code == KvError.None ? null : new StoreError(code);

    /// <inheritdoc/>
    public override string ToString() => Code.ToString();
}
