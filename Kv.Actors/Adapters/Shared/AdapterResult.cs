using System.Diagnostics.CodeAnalysis;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Shared;

/// <summary>A value or a protocol's error. An operation without a value returns <c>AdapterError?</c> instead, which is null on success.</summary>
internal readonly record struct AdapterResult<T>(T? Value, AdapterError? Error)
    where T : notnull
{
    /// <summary>Whether the operation succeeded.</summary>
    [MemberNotNullWhen(true, nameof(Value))]
    [MemberNotNullWhen(false, nameof(Error))]
    public bool Ok => Error is null;

    public static implicit operator AdapterResult<T>(T value) => new(value, null);

    public static implicit operator AdapterResult<T>(AdapterError error) => new(default, error);

    public static implicit operator AdapterResult<T>(KvError code) => new(default, new StoreError(code));
}
