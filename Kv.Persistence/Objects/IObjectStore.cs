namespace Kv.Persistence.Objects;

/// <summary>An object in a listing.</summary>
/// <param name="Name">Its full name in the store.</param>
/// <param name="Bytes">Its size.</param>
internal readonly record struct ObjectEntry(string Name, long Bytes)
{
    /// <summary>Whether it is in a storage class that cannot be read directly. A temporary copy that the operator has requested may be readable.</summary>
    public bool IsArchived { get; init; }
}

/// <summary>Named, immutable objects below a prefix of a bucket, or in a directory. Thread-safe.</summary>
/// <remarks>
/// A name consists of lower-case letters, digits, <c>-</c> and <c>.</c>, with <c>/</c> between its parts. Objects are small enough to be held in memory, so
/// each is written by one request. Every failure, including a timeout, is an <see cref="IOException"/> whose message names the location and the cause, and
/// no secret. A failure that may end by itself is a <see cref="StoreUnavailableException"/>. No call blocks its caller's thread.
/// </remarks>
internal interface IObjectStore : IDisposable
{
    /// <summary>The URL or path, without a trailing slash. With <c>/NAME</c> appended, it identifies an object in messages.</summary>
    string Location { get; }

    /// <summary>Creates or replaces an object. Readers see all of it or nothing, and it is durable when this completes.</summary>
    /// <param name="content">Not used after the task has completed.</param>
    Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel);

    /// <summary>Reads an object; null if it does not exist.</summary>
    /// <exception cref="ArchivedObjectException">It is archived.</exception>
    Task<byte[]?> GetAsync(string name, CancellationToken cancel);

    /// <summary>Lists all objects below a folder, at any depth, in ordinal order of their names. The cost follows the size of the result.</summary>
    /// <param name="folder">Ends with <c>/</c>. A folder that does not exist is empty.</param>
    /// <param name="after">Only names above this full name, which need not exist; empty for all.</param>
    Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel);

    /// <summary>Lists the names of the top-level folders, without slashes, in ordinal order. Fails if the bucket or directory does not exist.</summary>
    Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel);

    /// <summary>Deletes any number of objects. One that does not exist is no error. After a failure, any of them may be gone.</summary>
    Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel);
}
