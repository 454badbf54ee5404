using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>The response to a <see cref="KvRequest"/>. If there is any failure, nothing was written and the results do not count.</summary>
internal sealed record KvResponse(List<KvResult> Results, List<KvFailure> Failures)
{
    /// <summary>The revision of the write, which is the index of the entries that it changed.</summary>
    public long Revision { get; init; }

    /// <summary>Whether all operations succeeded.</summary>
    public bool Succeeded => Failures.Count == 0;
}

/// <summary>An entry that an operation read or wrote. Only the <c>get</c> verbs return its value.</summary>
/// <remarks>A missing key, which <c>get-or-empty</c> reports, has the indexes 0.</remarks>
internal sealed record KvResult(ConsulEntry Entry, bool HasValue, bool IsMissing = false)
{
    /// <summary>The memory of a result and of the transaction's record of its key. A tree that is too large by this measure is not loaded.</summary>
    public const int LeastMemoryBytes = 400;

    /// <summary>An estimate of the result's memory. The value stays in the store until it is sent.</summary>
    public long MemoryBytes => LeastMemoryBytes + (2L * Entry.Name.Length);

    /// <summary>An estimate of the entry's size in a response, where the value is in base64. It does not read the value.</summary>
    public long ResponseBytes => 200 + Entry.Name.Length + (HasValue ? (Entry.Stored?.ValueLength ?? Entry.Fresh.Length) * 4L / 3 : 0);
}

/// <summary>The position of a failed operation in its request, and the error.</summary>
internal sealed record KvFailure(int Operation, AdapterError Error);
