namespace Kv.Actors.Overload;

/// <summary>Why a request leaves an <see cref="AdmissionQueue"/>.</summary>
internal enum WaitResult
{
    /// <summary>There is room for it.</summary>
    Start,

    /// <summary>Its caller has gone.</summary>
    Cancelled,

    /// <summary>Its deadline has passed.</summary>
    Expired,

    /// <summary>The member is overloaded, and the request has used up the time that it may wait.</summary>
    Shed,

    /// <summary>No request has succeeded for the request timeout.</summary>
    Stalled,

    /// <summary>It was not queued, because the queue is full.</summary>
    Full,
}
