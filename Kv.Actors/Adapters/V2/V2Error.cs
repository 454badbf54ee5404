using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.V2;

/// <summary>An error of the v2 API.</summary>
/// <param name="Code">etcd's error code.</param>
/// <param name="Cause">The path or parameter that caused it.</param>
/// <param name="Index">The store's revision; 0 if the error does not depend on the tree.</param>
internal sealed record V2Error(V2ErrorCode Code, string Cause, long Index = 0) : AdapterError;

/// <summary>The error codes of the v2 API, with etcd's numbers.</summary>
internal enum V2ErrorCode
{
    KeyNotFound = 100,
    CompareFailed = 101,
    NotFile = 102,
    NotDirectory = 104,
    KeyExists = 105,
    RootReadOnly = 107,
    NotEmpty = 108,
    NoUser = 110,
    NoPreviousValue = 201,
    NoTtlNumber = 202,
    NoIndexNumber = 203,
    InvalidField = 209,
    InvalidForm = 210,
    ValueOnRefresh = 211,
    NoTtlOnRefresh = 212,
    RaftError = 300,
    IndexCleared = 401,
}
