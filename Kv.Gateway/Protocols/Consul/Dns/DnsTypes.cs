namespace Kv.Gateway.Consul.Dns;

/// <summary>Record types, with their wire values.</summary>
internal enum DnsType : ushort
{
    A = 1,
    Ns = 2,
    Cname = 5,
    Soa = 6,
    Ptr = 12,
    Txt = 16,
    Aaaa = 28,
    Srv = 33,
    Opt = 41,
    Any = 255,
}

/// <summary>Response codes, with their wire values.</summary>
internal enum DnsResult : ushort
{
    Success = 0,
    FormatError = 1,
    ServerFailure = 2,
    NoSuchName = 3,
    NotImplemented = 4,
    Refused = 5,

    /// <summary>A version of EDNS above 0; its upper bits go into the OPT record.</summary>
    BadVersion = 16,
}
