using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Admission;

/// <summary>Counts the space that this member's proposed writes will take in the quotas. Its methods need the caller's lock; releases need none.</summary>
internal sealed class TenantQuotas
{
    private readonly Dictionary<int, StrongBox<long>> _reserved = [];

    /// <summary>The ids of the tenants that were last found to be full only because of others' claims.</summary>
    public IReadOnlySet<int> HeldByOthers { get; set; } = new HashSet<int>();

    public long ReservedBy(Tenant tenant) => Volatile.Read(ref CounterOf(tenant).Value);

    /// <summary>Reserves space until a turn ends.</summary>
    public void Reserve(ReadOnlySpan<Growth> growth, Turn turn)
    {
        foreach (var (owner, bytes) in growth)
        {
            if (owner is { QuotaBytes: > 0 })
            {
                var reserved = CounterOf(owner);
                Interlocked.Add(ref reserved.Value, bytes);
                turn.ReleaseSpace += () => Interlocked.Add(ref reserved.Value, -bytes);
            }
        }
    }

    private StrongBox<long> CounterOf(Tenant tenant) => CollectionsMarshal.GetValueRefOrAddDefault(_reserved, tenant.Id, out _) ??= new StrongBox<long>();
}
