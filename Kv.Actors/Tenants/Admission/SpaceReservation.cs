using System.Runtime.CompilerServices;

namespace Kv.Actors.Tenants.Admission;

/// <summary>The bytes that a proposed write will add to the quotas of tenants, as a linked list. Nearly every write has one entry.</summary>
internal sealed class SpaceReservation
{
    private readonly StrongBox<long> _reserved;
    private readonly long _bytes;
    private readonly SpaceReservation? _next;

    /// <summary>Adds bytes to a tenant's counter of reserved bytes.</summary>
    public SpaceReservation(StrongBox<long> reserved, long bytes, SpaceReservation? next)
    {
        (_reserved, _bytes, _next) = (reserved, bytes, next);
        Interlocked.Add(ref reserved.Value, bytes);
    }

    /// <summary>Subtracts the bytes of all entries again. Call it once.</summary>
    public void Release()
    {
        for (var entry = this; entry is not null; entry = entry._next)
        {
            Interlocked.Add(ref entry._reserved.Value, -entry._bytes);
        }
    }
}
