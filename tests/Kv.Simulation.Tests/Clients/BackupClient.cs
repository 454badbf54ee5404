using Kv.Actors.Node;
using Kv.Simulation.Checkers;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Clients;

/// <summary>Takes snapshots through any member, as <c>etcdctl snapshot save</c> does, and has each checked: it must be a complete state at one index.</summary>
/// <remarks>That index must not be below any that the member has served, even before a restart.</remarks>
internal sealed class BackupClient(SimCaller caller, InvariantChecker checker)
{
    private const int MaxPieceBytes = 16 << 10;
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(20);

    /// <summary>Number of snapshots that arrived complete.</summary>
    public int Taken { get; private set; }

    /// <summary>Runs until it is told to stop.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (!stopped())
        {
            await caller.Sleep(TimeSpan.FromMilliseconds(caller.Random.NextInt(500, 9000)));
            var from = caller.AnyMember();
            var reply = await caller.Call(from, node => ReadAsync(from.Process!, node), _patience);
            if (reply is not { Answered: true, Value: ({ } file, var served) } || from.Differs)
            {
                continue;
            }

            Taken++;
            var what = checker.Snapshot($"c{caller.Number}'s snapshot of n{from.Number}", file, served);
            caller.World.Trace?.Write($"c{caller.Number} has a snapshot of n{from.Number}: {file.Length} bytes, {what}");
            caller.World.Fingerprint.Add(file);
        }
    }

    /// <summary>Read chunk by chunk while others write; each chunk takes time on the connection.</summary>
    private async Task<(byte[] File, ulong Served)> ReadAsync(SimProcess process, KvNode node)
    {
        var served = checker.ServedBy(process.Machine, node.Status.Self.Value);
        using var snapshot = await caller.World.OpenSnapshot(node);
        var file = new byte[snapshot.Length];
        for (var at = 0; at < file.Length;)
        {
            var sent = new TaskCompletionSource();
            process.After(TimeSpan.FromMicroseconds(caller.Random.NextInt(50, 20_000)), Happening.Work, sent.SetResult);
            await sent.Task;
            var read = snapshot.Read(file.AsSpan(at, Math.Min(caller.Random.NextInt(1, MaxPieceBytes), file.Length - at)));
            if (read == 0)
            {
                throw new EndOfStreamException($"a snapshot of {file.Length} bytes ended at {at}");
            }

            at += read;
        }

        return (file, served);
    }
}
