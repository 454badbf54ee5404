namespace Kv.Persistence.Objects;

/// <summary>The reason why a call of an <see cref="IObjectStore"/> has failed.</summary>
/// <param name="Cause">One line for an operator, without secrets.</param>
internal readonly record struct ObjectFailure(ObjectFailureKind Kind, string Cause)
{
    /// <summary>A failure that lasts until an operator acts.</summary>
    public static ObjectFailure Permanent(string cause) => new(ObjectFailureKind.Permanent, cause);

    /// <summary>A failure that may end by itself.</summary>
    public static ObjectFailure Unavailable(string cause) => new(ObjectFailureKind.Unavailable, cause);

    /// <summary>Creates the exception for the store's caller.</summary>
    /// <param name="action">Completes "cannot …": a verb and the location.</param>
    public IOException ToException(string action, Exception inner)
    {
        var message = $"cannot {action}: {Cause}";
        return Kind switch
        {
            ObjectFailureKind.Unavailable => new StoreUnavailableException(message, inner),
            ObjectFailureKind.Archived => new ArchivedObjectException(message, inner),
            _ => new IOException(message, inner),
        };
    }
}
