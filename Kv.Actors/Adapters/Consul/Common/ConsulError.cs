using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Common;

/// <summary>The kinds of <see cref="ConsulError"/> that the gateway reports differently.</summary>
internal enum ConsulErrorKind
{
    /// <summary>The request breaks a rule, for example by naming an unknown session.</summary>
    Invalid,

    /// <summary>A field of the request has a value that is never allowed.</summary>
    BadRequest,

    /// <summary>The service that the request is about does not exist.</summary>
    NotFound,

    /// <summary>The request is valid, but its condition does not hold: the index is stale, or another session holds the lock.</summary>
    ConditionFailed,
}

/// <summary>An error that follows from Consul's rules. The text is Consul's own, because clients match it.</summary>
internal sealed record ConsulError(ConsulErrorKind Kind, string Text) : AdapterError
{
    public static ConsulError Invalid(string text) => new(ConsulErrorKind.Invalid, text);

    public static ConsulError BadRequest(string text) => new(ConsulErrorKind.BadRequest, text);

    public static ConsulError NotFound(string text) => new(ConsulErrorKind.NotFound, text);

    public static ConsulError ConditionFailed(string text) => new(ConsulErrorKind.ConditionFailed, text);
}
