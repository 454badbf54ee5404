using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>The callers that wait for a leadership transfer, with its target.</summary>
internal sealed class LeaderTransferWaiters
{
    private readonly List<RaftCommand.TransferLeader> _waiting = [];

    /// <summary>Number of callers that wait.</summary>
    public int Count => _waiting.Count;

    /// <summary>Decides whether a transfer can begin: null if it can, else its result; <see cref="KvError.None"/> when the target leads already.</summary>
    public static KvError? Verdict(RaftCore core, ulong target) => core switch
    {
        { Role: not Role.Leader } => KvError.NotLeader,
        _ when target == core.Id => KvError.None,
        _ when core.ProgressOf(target) is not { IsLearner: false } => KvError.BadLeaderTransferee,
        _ => null,
    };

    /// <summary>Adds a caller, which waits until <see cref="Found"/> names its target.</summary>
    public void Add(RaftCommand.TransferLeader transfer)
    {
        DropCompleted();
        _waiting.Add(transfer);
    }

    /// <summary>Completes the callers whose target is now the leader.</summary>
    public void Found(ulong leader)
    {
        foreach (var transfer in _waiting.FindAll(transfer => transfer.Target == leader))
        {
            transfer.Done.TrySetResult(KvError.None);
        }

        DropCompleted();
    }

    /// <summary>Fails every caller.</summary>
    public void FailAll(KvError error)
    {
        foreach (var transfer in _waiting)
        {
            transfer.Done.TrySetResult(error);
        }

        _waiting.Clear();
    }

    /// <summary>Removes callers that have gone.</summary>
    public void DropCompleted() => _waiting.RemoveAll(static transfer => transfer.Done.Task.IsCompleted);
}
