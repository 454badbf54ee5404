namespace Kv.Persistence.Objects;

/// <summary>Selects the exception of a failed call of an <see cref="IObjectStore"/>.</summary>
internal enum ObjectFailureKind
{
    /// <summary>A plain <see cref="IOException"/>: the failure lasts until an operator acts.</summary>
    Permanent,

    /// <summary>A <see cref="StoreUnavailableException"/>.</summary>
    Unavailable,

    /// <summary>An <see cref="ArchivedObjectException"/>.</summary>
    Archived,
}
