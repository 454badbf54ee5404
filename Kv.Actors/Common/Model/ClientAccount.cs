namespace Kv.Actors.Model;

/// <summary>One connection's part of the <see cref="MemoryAccount"/>. Thread-safe.</summary>
/// <param name="name">Identifies the client in log lines.</param>
internal sealed class ClientAccount(MemoryAccount account, string name)
{
    public string Name { get; } = name;

    /// <summary>The client's machine, whose connections count together.</summary>
    public string Address { get; init; } = name;

    /// <summary>Begins to close the connection, without blocking; null if that is impossible.</summary>
    public Action? Disconnect { get; init; }

    /// <summary>The id of the tenant whose user has last made a request; 0 for none. Only the account sets it.</summary>
    public int Tenant { get; set; }

    public ClientLimits Limits => account.Limits;

    /// <summary>Charges a cost; false if it is refused, which the account reports.</summary>
    /// <param name="isExempt">Whether it is charged without being refused.</param>
    public bool TryTake(MemoryCost cost, bool isExempt = false) => account.TryTake(this, cost, isExempt);

    /// <summary>Counts all that the connection holds for a tenant from now on.</summary>
    public void CountFor(int tenant)
    {
        if (tenant != Tenant)
        {
            account.SetTenant(this, tenant);
        }
    }

    /// <summary>Returns a cost that was taken.</summary>
    public void Release(MemoryCost cost) => account.Release(this, cost);
}
