namespace Kv.Actors.Admission;

/// <summary>The rules from which some kinds of requesters are exempt.</summary>
[Flags]
internal enum Rules
{
    None = 0,

    /// <summary>A tenant's user may not use another tenant's lease.</summary>
    LeaseOwner = 1,

    /// <summary>The tenant's turn, limit of scanned keys, quota and shares.</summary>
    Tenant = 2,

    /// <summary>The limit of scanned keys for a write that only deletes. An adapter compares all the keys that it deletes.</summary>
    DeleteScan = 4,

    /// <summary>The wait for room among the member's writes, or its large reads.</summary>
    Room = 8,

    /// <summary>The cluster's limit of leases.</summary>
    Leases = 16,
}
