namespace Kv.Actors.Model;

/// <summary>Shares a member's memory between the store, the clients' connections, streams and watchers, and data in transit. Thread-safe.</summary>
/// <remarks>
/// <code>
///  | store | uncounted | connections, streams, watchers | in transit, or free | last 16th | reserves |
///                      |◄───────────────────────────── room ─────────────────────────────►|
/// </code>
/// The store comes first, because every member must apply what the cluster has accepted. Any client may fill the room that it leaves, up to the last 16th.
/// There the largest clients are refused. When the others or the store have taken half of that 16th too, the largest are disconnected.
/// <para>All these are estimates. What the process measurably holds beyond them is charged as uncounted: see <see cref="Correct"/>.</para>
/// <para>A resource for which the operator has set a number follows only that number, and reduces the room of the others.</para>
/// </remarks>
internal sealed class MemoryAccount(MemoryBudget budget, ClientLimits limits)
{
    /// <summary>Stands in messages for the setting that governs the account.</summary>
    public const string Setting = "the member's memory limit";

    private const int LastPart = 16;

    /// <summary>A byte in transit exists about three times: as received or encoded, as a message, and as garbage.</summary>
    private const int TransitCopies = 3;

    private readonly Lock _gate = new();
    private readonly ClientHoldings _holdings = new(budget.ReserveBytes / 4);
    private readonly Usage[] _usage = [.. Enum.GetValues<ClientResource>().Select(resource => new Usage(limits.Of(resource)))];
    private long _storeBytes;
    private long _deletionBytes;                               // the part of the store's bytes that it does not hold yet
    private long _cacheBytes;
    private long _transitBytes;
    private long _scanBytes;
    private long _uncountedHeapBytes, _uncountedNativeBytes;
    private long _countedBytes;                                // of resources that have a number as their limit
    private long _sharedBytes;                                 // of the others
    private long _nativeBytes;                                 // the part of both that is outside the heap
    private long _socketBytes;
    private long _toleratedBytes;                              // the excess that the last eviction could not remove

    public ClientLimits Limits => limits;

    /// <summary>Called for each refusal.</summary>
    public Action<ClientResource, ClientAccount>? Refused { get; init; }

    /// <summary>Called for each client that is disconnected.</summary>
    public Action<ClientAccount>? Evicted { get; init; }

    /// <summary>Called when <see cref="BorrowedHeapBytes"/> may have changed.</summary>
    public Action? NativeBytesChanged { get; set; }

    /// <summary>The bytes by which connections exceed the room outside the heap, which must then stay below its limit. Negative if they leave room.</summary>
    public long BorrowedHeapBytes => _nativeBytes + _uncountedNativeBytes + _socketBytes - budget.NativeBytes;

    /// <summary>The size of the account.</summary>
    public long TotalBytes => budget.SharedBytes + OutsideBytes;

    /// <summary>The bytes of all holders but the cache.</summary>
    public long UsedBytes => LastingBytes + TransitBytes + _scanBytes;

    /// <summary>The measured bytes that no estimate explains.</summary>
    public long UncountedBytes => _uncountedHeapBytes + ChargedNativeBytes;

    /// <summary>The live objects in the heap by the estimates.</summary>
    public long EstimatedHeapBytes => UsedBytes + _cacheBytes - _deletionBytes - UncountedBytes - _nativeBytes - _socketBytes;

    /// <summary>The connections' memory outside the heap by the estimates.</summary>
    public long EstimatedNativeBytes => _nativeBytes;

    /// <summary>The bytes of unread responses and of requests in progress.</summary>
    public long TransitBytes => Volatile.Read(ref _transitBytes);

    /// <summary>The present limit of <see cref="TransitBytes"/>.</summary>
    public long MaxTransitBytes => limits.ResponseBytes ?? FreeTransitBytes;

    /// <summary>The bytes above <see cref="MaxTransitBytes"/> at which connections are closed.</summary>
    public long TransitExcessBytes => Math.Min(budget.TransitReserveBytes, HeapRoomBytes);

    /// <summary>Whether the free memory has room for more reads than a small machine would run.</summary>
    public bool HasRoomForReads => Volatile.Read(ref _scanBytes) + TransitBytes < FreeTransitBytes;

    /// <summary>Whether uncounted memory leaves the store no room to grow, even if it gets all that connections may have outside the heap.</summary>
    public bool IsExhausted => _uncountedHeapBytes + Math.Max(0, _uncountedNativeBytes - budget.NativeBytes) > Math.Max(0, budget.SharedBytes - _storeBytes);

    /// <summary>Whether the cache must shrink. That takes a moment, so it begins while an eighth is still free.</summary>
    public bool IsShort => IsShortWith(_cacheBytes);

    /// <summary>Whether the memory is really in use, and not just reserved for deletions. Buffers then shrink too, and writes become slower.</summary>
    public bool IsFull => HeapRoomBytes <= budget.TransitReserveBytes;

    /// <summary>The first uncounted bytes outside the heap only lower the heap limit, at the cost of the garbage collector's reserve.</summary>
    private long ChargedNativeBytes => Math.Max(0, _uncountedNativeBytes - (budget.HeapBytes / 8));

    private long LastingBytes => _storeBytes + UncountedBytes + _countedBytes + _sharedBytes;

    /// <summary>In a heap that is really full, the reserves for data in transit are halved. The room to delete all keys is free until that happens.</summary>
    private long HeapRoomBytes => Math.Max(budget.TransitReserveBytes, TotalBytes - LastingBytes + _deletionBytes) / 2;

    private long FreeBytes => Math.Max(0, TotalBytes - LastingBytes - (IsShort ? 0 : _cacheBytes));

    private long FreeTransitBytes => Math.Min(budget.TransitReserveBytes + (FreeBytes / TransitCopies), HeapRoomBytes);

    /// <summary>The connections' bytes that have room outside the heap.</summary>
    private long OutsideBytes => Math.Min(_nativeBytes + ChargedNativeBytes, budget.NativeBytes);

    private long Room => Math.Max(budget.SharedBytes - _storeBytes - UncountedBytes - _countedBytes, budget.LeastClientBytes) + OutsideBytes;

    private long OpenRoom => Room - (Room / LastPart);

    /// <summary>The number that all clients hold of a resource.</summary>
    public long CountOf(ClientResource resource) => _usage[(int)resource].Count;

    /// <summary>The operator's number, or else how many would fit now at their average cost.</summary>
    public long SizeOf(ClientResource resource)
    {
        using var locked = _gate.EnterScope();
        var usage = _usage[(int)resource];
        var average = usage.Count > 0 ? usage.Bytes / usage.Count : MemoryCost.Typical(resource).Bytes;
        var freeBytes = Math.Max(Room - _sharedBytes, budget.ReserveBytes - usage.Bytes);
        return usage.Numbers?.Limit ?? (usage.Count + (Math.Max(0, freeBytes) / average));
    }

    /// <summary>Names the client that holds the most of a resource; null if there is none. O(n).</summary>
    public string? LargestHolderOf(ClientResource resource)
    {
        using var locked = _gate.EnterScope();
        var holder = _usage[(int)resource].Numbers?.FindLargest() ?? _holdings.FindLargest(resource);
        return (holder as ClientAccount)?.Name ?? holder as string;
    }

    /// <summary>Names the largest client of the resource that takes the most memory; null if the store takes more than all else.</summary>
    public string? FindLargestHolder()
    {
        var (resource, usage) = _usage.Index().MaxBy(static indexed => indexed.Item.Bytes);
        if (UncountedBytes > Math.Max(usage.Bytes, TotalBytes / LastPart))
        {
            return "uncounted memory, such as extensions, users and roles, slowly read responses, or other processes in the container";
        }

        return _storeBytes >= LastingBytes / 2 ? null : LargestHolderOf((ClientResource)resource);
    }

    /// <summary>Sets the memory of the store, and disconnects the clients that have used it so far.</summary>
    /// <param name="cacheBytes">Further memory, which the store gives up when <see cref="IsShort"/>.</param>
    /// <param name="deletionBytes">The part of <paramref name="bytes"/> that is kept free for deleting all keys.</param>
    public void SetStoreBytes(long bytes, long cacheBytes = 0, long deletionBytes = 0)
    {
        Volatile.Write(ref _deletionBytes, deletionBytes);
        Volatile.Write(ref _cacheBytes, cacheBytes);
        Volatile.Write(ref _storeBytes, bytes);
        Changed();
    }

    /// <summary>Whether less than an eighth would be free with further bytes.</summary>
    public bool IsShortWith(long bytes) => LastingBytes + bytes > TotalBytes - (TotalBytes / 8);

    /// <summary>Charges the memory that the process holds beyond the estimates, in the heap and outside it, in place of the previous charge.</summary>
    public void Correct(long heapBytes, long nativeBytes)
    {
        Volatile.Write(ref _uncountedHeapBytes, heapBytes);
        Volatile.Write(ref _uncountedNativeBytes, nativeBytes);
        Changed();
    }

    /// <summary>Charges data in transit; a negative number releases it.</summary>
    public void AddTransitBytes(long bytes) => Interlocked.Add(ref _transitBytes, bytes);

    /// <summary>Charges the memory of a read before it is allocated; a negative number releases it.</summary>
    public void AddScanBytes(long bytes) => Interlocked.Add(ref _scanBytes, bytes);

    /// <summary>Notes that data in transit is in the kernel's buffers; a negative number removes it.</summary>
    public void AddSocketBytes(long bytes)
    {
        Interlocked.Add(ref _socketBytes, bytes);
        NativeBytesChanged?.Invoke();
    }

    /// <inheritdoc cref="ClientAccount.TryTake"/>
    public bool TryTake(ClientAccount client, MemoryCost cost, bool isExempt)
    {
        var holder = ClientHoldings.HolderOf(client, cost.Resource);
        bool isTaken;
        lock (_gate)
        {
            isTaken = NumbersFor(cost)?.TryTake(holder, isExempt) ?? (isExempt || HasRoom(client, cost));
            if (isTaken)
            {
                Add(client, cost, sign: 1);
            }
        }

        if (!isTaken)
        {
            Refused?.Invoke(cost.Resource, client);
            return false;
        }

        Changed();
        return true;
    }

    /// <inheritdoc cref="ClientAccount.Release"/>
    public void Release(ClientAccount client, MemoryCost cost)
    {
        lock (_gate)
        {
            NumbersFor(cost)?.Release(ClientHoldings.HolderOf(client, cost.Resource));
            Add(client, cost, sign: -1);
        }

        Changed();
    }

    /// <inheritdoc cref="ClientAccount.CountFor"/>
    public void SetTenant(ClientAccount client, int tenant)
    {
        using var locked = _gate.EnterScope();
        _holdings.SetTenant(client, tenant);
    }

    private ClientCounts<object>? NumbersFor(MemoryCost cost) => cost.IsGrowth ? null : _usage[(int)cost.Resource].Numbers;

    private bool HasRoom(ClientAccount client, MemoryCost cost)
    {
        var wanted = _sharedBytes + cost.Bytes;
        if (wanted <= OpenRoom)
        {
            return true;
        }

        var fitsReserve = _usage[(int)cost.Resource].Bytes + cost.Bytes <= budget.ReserveBytes;
        return (wanted <= Room || fitsReserve) && !_holdings.IsAmongLargest(client, cost.Resource);
    }

    private void Add(ClientAccount client, MemoryCost cost, int sign)
    {
        var usage = _usage[(int)cost.Resource];
        var bytes = sign * cost.Bytes;
        usage.Count += cost.IsGrowth ? 0 : sign;
        usage.Bytes += bytes;
        _nativeBytes += sign * cost.NativeBytes;
        if (usage.Numbers is null)
        {
            _sharedBytes += bytes;
            _holdings.Add(client, cost.Resource, bytes);
        }
        else
        {
            _countedBytes += bytes;
        }
    }

    /// <summary>Lets the heap limit follow, and evicts clients if there is no room for them.</summary>
    private void Changed()
    {
        NativeBytesChanged?.Invoke();
        List<ClientAccount> evicted;
        lock (_gate)
        {
            var excess = Math.Max(0, _holdings.StayingBytes - OpenRoom);
            _toleratedBytes = Math.Min(_toleratedBytes, excess);
            if (excess - _toleratedBytes <= Room / LastPart / 2)
            {
                return;
            }

            evicted = _holdings.Evict(wantedBytes: OpenRoom, maxBytes: Room + _usage.Sum(usage => Math.Min(usage.Bytes, budget.ReserveBytes)));
            _toleratedBytes = Math.Max(0, _holdings.StayingBytes - OpenRoom);
        }

        foreach (var client in evicted)
        {
            Evicted?.Invoke(client);
            client.Disconnect?.Invoke();
        }
    }

    private sealed class Usage(int? limit)
    {
        /// <summary>Applies the operator's number; null without one.</summary>
        public ClientCounts<object>? Numbers { get; } = limit is { } total ? new ClientCounts<object>(new SharedLimit(total)) : null;

        public long Count { get; set; }

        public long Bytes { get; set; }
    }
}
