using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.State;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Admission;

/// <content>The steps of a read. A small read never waits for room, because refusing it would cost as much as answering it.</content>
internal sealed partial class RequestGate
{
    /// <summary>Responses up to this size have their own queue, so that the read of one object does not wait behind lists.</summary>
    private const int MediumResponseBytes = 64 * 1024;

    /// <summary>A sort compares whole values, and a response is encoded in whole values. So each large read reserves room for one.</summary>
    private const int ValueBytes = 2 << 20;

    /// <summary>The number of large reads that hold room.</summary>
    public int LargeReads => _largeReads.Window.Count + _mediumReads.Window.Count;

    /// <summary>Whether a read may have to wait. If not, a protocol need not compute its requester.</summary>
    public static bool MayWait(StoreRoot root, in Demand demand) => demand.IsLarge || HasTurns(root);

    /// <summary>Waits for a read's turn and room, and begins to measure it. Get the state first, so that the wait for the leader is not charged.</summary>
    /// <returns>Null if it needs neither. The read is refused if the turn has an error.</returns>
    public async ValueTask<ReadTurn?> EnterReadAsync(StoreRoot root, Requester requester, Demand demand)
    {
        var turn = await EnterAsync(root, requester, demand.FirstKey, demand.ReadWeight).ConfigureAwait(false);
        var error = turn?.Error ?? KvError.None;
        ReadWindow.Slot? slot = null;
        if (error == KvError.None && demand.IsLarge && AdmissionRules.Applies(Rules.Room, requester.Kind))
        {
            var entered = await TakeSlotAsync(_largeReads, requester, ReadWindow.SlotWeight, demand.MemoryBytes + ValueBytes).ConfigureAwait(false);
            slot = entered.Value;
            error = entered.Error;
        }

        if (error != KvError.None)
        {
            turn?.Dispose();
        }

        turn?.BeginRead();
        return turn is null && !demand.IsLarge ? null : new ReadTurn(requester, turn, slot, error);
    }

    /// <summary>Waits for room to send the large response of a read that had few keys, and so has not waited yet.</summary>
    /// <returns>None, or why it is refused.</returns>
    public async ValueTask<KvError> EnterResponseAsync(Requester requester, long bytes)
    {
        var lane = bytes <= MediumResponseBytes ? _mediumReads : _largeReads;
        var scanBytes = bytes <= MediumResponseBytes ? 0 : Math.Min(bytes, ValueBytes);
        var entered = await TakeSlotAsync(lane, requester, RequestWeight.OfRead(keys: 0, bytes), scanBytes).ConfigureAwait(false);
        using var turn = new ReadTurn(requester, turn: null, entered.Value, entered.Error);
        turn.EndRead(keys: 0, bytes);
        return entered.Error;
    }

    private ReadLane CreateReadLane(int slotsPerProcessor)
    {
        var shared = _setup.Shared;
        var processors = shared.Executor.Processors;
        var window = new ReadWindow(slotsPerProcessor * processors, shared.Clock, _setup.Memory) { LeastSlots = slotsPerProcessor * Math.Min(2, processors) };
        var queue = new AdmissionQueue(window, _setup.Settings.Memory.WaitingWrites, stallTimeout: TimeSpan.MaxValue, shared.Clock, shared.Executor);
        return new ReadLane(window, queue);
    }

    private ValueTask<Outcome<ReadWindow.Slot>> TakeSlotAsync(ReadLane lane, in Requester requester, TimeSpan weight, long scanBytes)
    {
        var time = requester.Time;
        if (lane.Queue.LetsPass(time) && lane.Window.TryEnter(weight, scanBytes) is { } slot)
        {
            return ValueTask.FromResult<Outcome<ReadWindow.Slot>>(slot);
        }

        if (lane.Queue.IsOverloaded && Sheds(lane.Queue, requester.Client, unreceived: 0, time))
        {
            return ValueTask.FromResult<Outcome<ReadWindow.Slot>>(KvError.RequestTooManyRequests);
        }

        var waiter = new WaitingRead(this, lane, requester, weight, scanBytes, time);
        lane.Queue.Add(waiter);
        return new ValueTask<Outcome<ReadWindow.Slot>>(waiter.Entered);
    }

    private sealed record ReadLane(ReadWindow Window, AdmissionQueue Queue);

    /// <summary>A read that has reached the gate after its caller has gone is dropped too, because no read cleans up.</summary>
    private sealed class WaitingRead(RequestGate gate, ReadLane lane, Requester requester, TimeSpan weight, long scanBytes, CallTime time)
        : Waiter(requester.Client, ReadWindow.SlotWeight, isLarge: true, time, requester.Reader.AbortedOf(requester.Call))
    {
        private readonly TaskCompletionSource<Outcome<ReadWindow.Slot>> _entered = gate._setup.Shared.Executor.Promise<Outcome<ReadWindow.Slot>>();

        public Task<Outcome<ReadWindow.Slot>> Entered => _entered.Task;

        public override string ClientName => requester.Name;

        public override void Resume(WaitResult result)
        {
            if (result == WaitResult.Start)
            {
                _entered.SetResult(lane.Window.Enter(weight, ended: () => lane.Queue.Answered(this), scanBytes));
                return;
            }

            var refusal = result == WaitResult.Full ? Refusal.QueuedReads : Refusal.Overload;
            _entered.SetResult(gate.Drop(requester, result, refusal));
        }
    }
}
