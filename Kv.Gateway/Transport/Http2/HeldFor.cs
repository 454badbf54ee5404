namespace Kv.Gateway.Http2;

/// <summary>The categories of memory that a connection holds.</summary>
internal enum HeldFor
{
    Response,

    /// <summary>A request that is incomplete.</summary>
    Request,

    /// <summary>A large request that has been admitted.</summary>
    Upload,

    /// <summary>A complete request, until its call ends.</summary>
    Running,

    /// <summary>The headers of an open request.</summary>
    Head,

    /// <summary>Input that waits for this server.</summary>
    Queued,
}
