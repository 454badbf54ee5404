using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Persistence.Incremental;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation;

/// <summary>Ends a run with the manual's procedure for a full disk. No other client writes, so the bytes that a member asks for must be enough.</summary>
/// <remarks>
/// Large values are saved, and most of them are deleted and compacted. More values are written, and the disk fills up. The operator then defragments until
/// the space has returned, and frees bytes at most once, as the answer says. In half of the runs the power fails meanwhile.
/// </remarks>
internal sealed class FullDiskScenario(SimWorld world, Prng random)
{
    private const int Keys = 24, MaxRounds = 40;
    private readonly FullDiskOperator _operator = new(world, random.Fork());

    /// <summary>Runs the procedure on one voter.</summary>
    /// <exception cref="ViolationException">The space does not return, or data is lost.</exception>
    public void Run()
    {
        var voters = world.Machines.Where(machine => world.IsMember(machine) && !world.MemberOn(machine)!.IsLearner).ToList();
        var machine = voters[random.NextInt(voters.Count)];
        LeaveDeadRecords(machine);
        var before = RootOf(machine).Kv;
        var content = KvHasher.HashKv(before, 0, out var hash);
        world.Trace?.Write($"n{machine.Number} has a full disk, and {SegmentBytes(machine)} bytes of segments for {before.Stats.RecordBytes}");
        machine.Disk.CapacityBytes = machine.Disk.UsedBytes + (random.NextBool(0.3) ? 0 : random.NextInt(100_000));
        if (random.NextBool(0.5))
        {
            machine.Disk.CrashAfter = machine.Disk.Operations + random.NextInt(40);
        }

        Reclaim(machine, mostBytes: (before.Stats.RecordBytes * 8 / 7) + 1024);
        machine.Disk.CapacityBytes = long.MaxValue;
        machine.PowerFail();
        AwaitServing(machine);
        if (KvHasher.HashKv(RootOf(machine).Kv, 0, out var after) != content || after != hash)
        {
            throw new ViolationException($"full disk: n{machine.Number} has other keys than before its disk was full");
        }
    }

    private static StoreRoot RootOf(SimMachine machine) => machine.Process!.Node!.PublishedState.Current;

    private static long SegmentBytes(SimMachine machine) => StoredFiles.With(machine, SegmentInfo.Suffix).Sum(path => (long)machine.Disk.ReadAll(path).Length);

    private void LeaveDeadRecords(SimMachine machine)
    {
        Put(machine, "old", Keys);
        Await(_operator.DefragmentAsync(machine));
        Await(_operator.DefragmentAsync(machine));
        var keptEvery = random.NextBool(0.5) ? Keys + 1 : random.NextInt(3, 6);
        for (var key = 1; key <= Keys; key++)
        {
            if (key % keptEvery != 0)
            {
                var delete = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8($"old/{key}") };
                Propose<DeleteRangeResponseEncoder>(machine, new InternalRaftRequest { DeleteRange = delete });
            }
        }

        var compaction = new CompactionRequest { Revision = RootOf(machine).Kv.CurrentRevision, Physical = true };
        Propose<CompactionResponse>(machine, new InternalRaftRequest { Compaction = compaction });
        if (random.NextBool(0.4))
        {
            Await(_operator.DefragmentAsync(machine));         // only the older checkpoint still lists the dead segments
        }

        Put(machine, "new", random.NextInt(12));
    }

    private void Reclaim(SimMachine machine, long mostBytes)
    {
        var hasFreed = false;
        for (var round = 0; !HasReturned(); round++)
        {
            if (round == MaxRounds)
            {
                throw new ViolationException($"full disk: n{machine.Number} keeps {SegmentBytes(machine)} bytes of segments, and names no bytes to free");
            }

            AwaitServing(machine);
            var reply = Await(_operator.DefragmentAsync(machine));
            if (reply is not { Answered: true, Value.Length: > 0 } || !machine.IsServing)
            {
                continue;
            }

            var bytes = FullDiskOperator.BytesAskedFor(reply) ?? throw new ViolationException($"full disk: n{machine.Number} names no bytes: {reply.Value}");
            if (hasFreed)
            {
                throw new ViolationException($"full disk: the bytes that n{machine.Number} asked for were not enough: {reply.Value}");
            }

            // An impatient operator asks again before freeing anything.
            for (var again = random.NextInt(8); again > 0; again--)
            {
                Await(_operator.DefragmentAsync(machine));
            }

            _operator.Free(machine, bytes);
            hasFreed = true;
        }

        world.Count(hasFreed ? StorageEvents.SpaceAfterFreeing : StorageEvents.SpaceWithoutHelp);

        // Segments that are less than half dead stay once the disk has room again.
        bool HasReturned() => SegmentBytes(machine) <= (machine.Disk.Space("/") is var space && space.FreeBytes < space.TotalBytes / 10 ? 1 : 2) * mostBytes;
    }

    private void AwaitServing(SimMachine machine)
    {
        for (var round = 0; !world.RunUntil(() => machine.IsServing, TimeSpan.FromSeconds(15)); round++)
        {
            if (round == MaxRounds)
            {
                throw new ViolationException($"full disk: n{machine.Number} does not serve again");
            }

            _operator.FreeForStart(machine);
        }
    }

    private void Put(SimMachine machine, string prefix, int keys)
    {
        for (var key = 1; key <= keys; key++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{prefix}/{key}"), Value = ByteString.CopyFrom(new byte[random.NextInt(4000, 16_000)]) };
            Propose<PutResponse>(machine, new InternalRaftRequest { Put = put });
        }
    }

    private void Propose<T>(SimMachine machine, InternalRaftRequest request)
        where T : class
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var reply = Await(_operator.Caller.Call(machine, node => KvCalls.ProposeAsync<T>(node, request.Clone()), TimeSpan.FromSeconds(20)));
            if (reply.Answered && (reply.Value.Ok || reply.Value.Error == KvError.Compacted))
            {
                return;
            }

            Await(_operator.Caller.Sleep(TimeSpan.FromSeconds(1)));
        }

        throw new ViolationException($"n{machine.Number} accepts no write after the faults");
    }

    private void Await(Task task) => world.RunUntil(() => task.IsCompleted, TimeSpan.FromMinutes(1));

    private T Await<T>(Task<T> task)
    {
        Await((Task)task);
        return task.Result;
    }
}
