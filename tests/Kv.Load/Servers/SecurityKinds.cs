namespace Kv.Load.Servers;

/// <summary>Kinds of security that servers are measured with.</summary>
[Flags]
internal enum SecurityKinds
{
    /// <summary>No TLS and no authentication.</summary>
    None = 0,

    /// <summary>Clients are served over TLS.</summary>
    Tls = 1,

    /// <summary>TLS with required client certificates.</summary>
    Certificates = 2,

    /// <summary>Auth is on: each call has the token of a user who may access all keys.</summary>
    Users = 4,
}
