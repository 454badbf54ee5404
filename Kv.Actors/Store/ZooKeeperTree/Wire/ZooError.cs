namespace Kv.Actors.ZooKeeperTree.Wire;

/// <summary>The error code of a reply, as on the wire.</summary>
internal enum ZooError
{
    None = 0,

    /// <summary>A stored record is damaged.</summary>
    SystemError = -1,

    /// <summary>An operation of a multi that follows the one that failed.</summary>
    Skipped = -2,

    /// <summary>The request's body cannot be read, or the reply would be too large.</summary>
    Marshalling = -5,
    Unimplemented = -6,
    BadArguments = -8,
    NoNode = -101,
    NoAuth = -102,
    BadVersion = -103,
    NoChildrenForEphemerals = -108,
    NodeExists = -110,
    NotEmpty = -111,
    InvalidAcl = -114,
    AuthFailed = -115,
    NoWatcher = -121,
    ReconfigDisabled = -123,
    AuthenticationRequired = -124,
    QuotaExceeded = -125,
}
