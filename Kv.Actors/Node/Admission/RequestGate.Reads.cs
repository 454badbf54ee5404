using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.State;

namespace Kv.Actors.Admission;

/// <content>The steps of a read. A small read never waits for room, because refusing it would cost as much as answering it.</content>
internal sealed partial class RequestGate
{
    /// <summary>The number of large reads that hold room.</summary>
    public int LargeReads => _readWindow.Count;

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
            var entered = await TakeSlotAsync(requester).ConfigureAwait(false);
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
        var entered = await TakeSlotAsync(requester).ConfigureAwait(false);
        using var turn = new ReadTurn(requester, turn: null, entered.Value, entered.Error);
        turn.EndRead(keys: 0, bytes);
        return entered.Error;
    }

    private ValueTask<Outcome<ReadWindow.Slot>> TakeSlotAsync(in Requester requester)
    {
        var time = requester.Time;
        if (_readQueue.LetsPass(time))
        {
            return ValueTask.FromResult<Outcome<ReadWindow.Slot>>(_readWindow.Enter());
        }

        var waiter = new WaitingRead(this, requester, time);
        _readQueue.Add(waiter);
        return new ValueTask<Outcome<ReadWindow.Slot>>(waiter.Entered);
    }

    /// <summary>A read that has reached the gate after its caller has gone is dropped too, because no read cleans up.</summary>
    private sealed class WaitingRead(RequestGate gate, Requester requester, CallTime time)
        : Waiter(requester.Client, ReadWindow.SlotWeight, isLarge: true, time, requester.Reader.AbortedOf(requester.Call))
    {
        private readonly TaskCompletionSource<Outcome<ReadWindow.Slot>> _entered = gate._setup.Shared.Executor.Promise<Outcome<ReadWindow.Slot>>();

        public Task<Outcome<ReadWindow.Slot>> Entered => _entered.Task;

        public override string ClientName => requester.Name;

        public override void Resume(WaitResult result)
        {
            if (result == WaitResult.Start)
            {
                _entered.SetResult(gate._readWindow.Enter(ended: () => gate._readQueue.Answered(this)));
                return;
            }

            var refusal = result == WaitResult.Full ? Refusal.QueuedReads : Refusal.Overload;
            _entered.SetResult(gate.Drop(requester, result, refusal));
        }
    }
}
