namespace Kv.Actors.Model;

/// <summary>Default limits of a request; they are etcd's unless stated otherwise.</summary>
public static class Limits
{
    /// <summary>Largest replicated request, in bytes, unless configured: 1.5 MiB.</summary>
    public const int DefaultMaxRequestBytes = 1_572_864;

    /// <summary>Bytes by which a gRPC message may exceed the request limit: 512 KiB for framing and headers.</summary>
    public const int GrpcOverheadBytes = 512 * 1024;

    /// <summary>Operations in one level of a transaction, unless configured.</summary>
    public const int DefaultMaxTxnOps = 128;

    /// <summary>No longer enforced: as in etcd, a transaction's response may have 2 GiB.</summary>
    public const long MaxTxnAnswerBytes = 256L * 1024 * 1024;

    /// <summary>Bytes of values that the conditions of one transaction may compare over ranges of keys: 256 MiB. etcd has no such limit.</summary>
    public const long MaxTxnComparedBytes = 256L * 1024 * 1024;

    /// <summary>Longest TTL a lease may ask for, in seconds.</summary>
    public const long MaxLeaseTtlSeconds = 9_000_000_000;

    /// <summary>Quota in bytes when 0 is configured: 2 GiB.</summary>
    public const long DefaultQuotaBytes = 2L * 1024 * 1024 * 1024;

    /// <summary>Largest number of committed entries that may wait to be applied; proposals are refused beyond it.</summary>
    public const int MaxApplyGap = 5000;
}
