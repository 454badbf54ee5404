namespace Kv.Actors.Adapters.Shared;

/// <summary>The result of <see cref="ConditionalWrite.CommitAsync"/>.</summary>
/// <param name="Revision">The revision of the transaction, or of the state that was read if the plan had no transaction.</param>
/// <param name="Error">The error of the plan or of the store. After a timeout the transaction may still have been applied.</param>
/// <param name="MustRetry">Whether nothing was written and the plan must be made again in a newer state.</param>
internal readonly record struct CommitResult(long Revision, AdapterError? Error, bool MustRetry = false)
{
    /// <summary>The state was stale, or may have been.</summary>
    public static CommitResult Retry => new(0, null, MustRetry: true);
}
