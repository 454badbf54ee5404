using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Overload;

/// <summary>Bounds the clients' writes between their proposal and their answer: by the <see cref="WindowSize"/>, and by their memory.</summary>
/// <param name="maxProposals">The number of proposals at which all writes wait.</param>
/// <param name="maxBytes">The size of the proposals at which large writes wait.</param>
internal sealed class WriteWindow(ProposalTable proposals, int maxProposals, long maxBytes, TimeProvider clock) : IWindow, IProposalWindow
{
    /// <summary>Forwarded writes can be lost until their timeout, so a window in which nothing has ended for this long is widened.</summary>
    private static readonly TimeSpan _stall = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly WindowSize _size = new(MonotonicTime.Now(clock));
    private long _sizeTicks = WindowSize.Usual.Ticks;
    private long _runningTicks;
    private long _reservedBytes;
    private long _lostBytes;                                   // of proposals that have failed, but may still be applied before the next one is
    private TimeSpan _stalled;

    /// <inheritdoc/>
    public Action? Freed
    {
        private get;
        set => proposals.Taken = field = value;
    }

    public Func<bool> IsOverloaded { get; init; } = static () => false;

    /// <summary>Whether fewer large writes must be in progress. The log, its buffers and the store each have a copy of them.</summary>
    public Func<bool> IsMemoryFull { get; init; } = static () => false;

    /// <summary>Finds the resource that writes wait for while the thread pool has time.</summary>
    public Func<Shortage> FindShortage { get; init; } = static () => Shortage.Disk;

    /// <summary>Returns the sum of <see cref="Proposal.ReservedBytes"/> at which all writes wait.</summary>
    public Func<long> MaxReservedBytes { get; init; } = static () => long.MaxValue;

    /// <inheritdoc/>
    public long Requests => proposals.Count;

    private bool IsFull => Volatile.Read(ref _runningTicks) >= Volatile.Read(ref _sizeTicks);

    /// <summary>One large write always fits, so that many small ones cannot keep it out.</summary>
    private bool HasBytes => proposals.Bytes < (IsMemoryFull() ? maxBytes / 8 : maxBytes) || proposals.LargeCount == 0;

    /// <summary>One write always fits, because only its answer shows that the failed ones are over.</summary>
    private bool CanReserve => Volatile.Read(ref _reservedBytes) is var bytes && (bytes == 0 || bytes + Volatile.Read(ref _lostBytes) < MaxReservedBytes());

    public static TimeSpan WeightOf(long bytes) => RequestWeight.OfWrite(operations: 1, bytes, scannedKeys: 0);

    /// <inheritdoc/>
    public bool HasRoom(bool isLarge) => !IsFull && proposals.Count < maxProposals && (!isLarge || HasBytes) && CanReserve;

    /// <inheritdoc/>
    public void Enter(Proposal proposal)
    {
        Interlocked.Add(ref _runningTicks, WeightOf(proposal.Bytes.Length).Ticks);
        Interlocked.Add(ref _reservedBytes, proposal.ReservedBytes);
    }

    /// <inheritdoc/>
    public void Leave(Proposal proposal, bool isApplied)
    {
        var weight = WeightOf(proposal.Bytes.Length);
        if (isApplied)
        {
            var now = MonotonicTime.Now(clock);
            var appliedWork = proposals.AppliedWork - proposal.AppliedWorkBefore;
            using var locked = _gate.EnterScope();
            _size.Record(proposal.Since, now, weight, appliedWork, IsFull, IsOverloaded());
            Volatile.Write(ref _sizeTicks, _size.Size.Ticks);
            Volatile.Write(ref _lostBytes, 0);
            _stalled = TimeSpan.Zero;
        }
        else
        {
            Interlocked.Add(ref _lostBytes, proposal.ReservedBytes);
        }

        Interlocked.Add(ref _reservedBytes, -proposal.ReservedBytes);
        Interlocked.Add(ref _runningTicks, -weight.Ticks);
        Freed?.Invoke();
    }

    /// <inheritdoc/>
    public Shortage Check(MonotonicTime now, TimeSpan elapsed, bool isCpuBusy)
    {
        using var locked = _gate.EnterScope();
        _stalled += elapsed;
        if (IsFull && _stalled >= _stall)
        {
            _size.Widen();
            _stalled = TimeSpan.Zero;
        }
        else if (IsFull && !isCpuBusy && !IsOverloaded())
        {
            _size.GrowUnlessQueued(_stalled);
        }

        Volatile.Write(ref _sizeTicks, _size.Size.Ticks);
        return isCpuBusy ? Shortage.Cpu : FindShortage();
    }
}
