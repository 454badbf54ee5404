using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Overload;

/// <summary>Bounds the clients' writes between their proposal and their answer: by the <see cref="WindowSize"/>, and by the memory of proposals.</summary>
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
    private TimeSpan _stalled;

    /// <inheritdoc/>
    public Action? Freed
    {
        private get;
        set => proposals.Taken = field = value;
    }

    public Func<bool> IsOverloaded { get; init; } = static () => false;

    /// <summary>Finds the resource that writes wait for while the thread pool has time.</summary>
    public Func<Shortage> FindShortage { get; init; } = static () => Shortage.Disk;

    /// <inheritdoc/>
    public long Requests => proposals.Count;

    private bool IsFull => Volatile.Read(ref _runningTicks) >= Volatile.Read(ref _sizeTicks);

    /// <summary>One large write always fits, so that many small ones cannot keep it out.</summary>
    private bool HasBytes => proposals.Bytes < maxBytes || proposals.LargeCount == 0;

    public static TimeSpan WeightOf(long bytes) => RequestWeight.OfWrite(operations: 1, bytes, scannedKeys: 0);

    /// <inheritdoc/>
    public bool HasRoom(bool isLarge) => !IsFull && proposals.Count < maxProposals && (!isLarge || HasBytes);

    /// <inheritdoc/>
    public void Enter(Proposal proposal) => Interlocked.Add(ref _runningTicks, WeightOf(proposal.Bytes.Length).Ticks);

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
            _stalled = TimeSpan.Zero;
        }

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
