using Google.Protobuf;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>Disturbs the requests of one machine or of all, overflows the members' buffers, damages uploads, and changes the key.</summary>
internal sealed class BucketFaults(SimWorld world, Prng random, Action<string, int> count)
{
    /// <summary>The name of the fault that overflows the buffers.</summary>
    public const string Overflow = "bucket outage beyond the buffer";

    private const int LargeEntries = 6, LargeBytes = 130 << 10;    // each takes one of the buffer's four arrays
    private bool _hasOverflowed;

    /// <summary>Returns the name under which a fault is counted.</summary>
    public static string NameOf(BucketFault fault, bool isForAll) => $"bucket for {(isForAll ? "all" : "one")}: {fault.ToString().ToLowerInvariant()}";

    /// <summary>Disturbs the requests of a machine, or sometimes those of all machines.</summary>
    public void Disturb(SimMachine machine)
    {
        var (fault, isForAll) = ((BucketFault)random.NextInt(1, 5), random.NextBool(0.3));
        count(NameOf(fault, isForAll), isForAll ? 0 : machine.Number);
        Set(isForAll ? world.Machines : [machine], fault, TimeSpan.FromMilliseconds(random.NextInt(200, 1500 << random.NextInt(4))));
    }

    /// <summary>Takes the bucket down, and proposes large entries that change nothing. Once in a run, because they are costly.</summary>
    public void OverflowBuffers(SimMachine machine)
    {
        if (_hasOverflowed || machine is not { IsServing: true, Process: { Node: { } node } process })
        {
            return;
        }

        _hasOverflowed = true;
        count(Overflow, 0);
        Set(world.Machines, BucketFault.Unreachable, TimeSpan.FromSeconds(3));
        var unused = new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("big"), Value = ByteString.CopyFrom(new byte[LargeBytes]) } };
        for (var i = 0; i < LargeEntries; i++)
        {
            process.Queue(() => { _ = KvCalls.ProposeAsync<TxnResponse>(node, new InternalRaftRequest { Txn = new TxnRequest { Failure = { unused } } }); });
        }
    }

    /// <summary>Makes the bucket alter, archive or lose an object that it has just acknowledged.</summary>
    public void DamageUpload() => world.Bucket!.Damage.Next = (DamageKind)random.NextInt(3);

    /// <summary>Adds a key, if the backup is encrypted.</summary>
    public void ChangeKey()
    {
        if (world.Bucket!.Keys != BackupKeys.None)
        {
            count("new backup key", 0);
            world.Bucket.AddKey();
        }
    }

    /// <summary>Ends the faults. Requests that hang still time out.</summary>
    public void End()
    {
        world.Bucket!.Damage.Next = null;
        foreach (var machine in world.Machines)
        {
            machine.BucketRoute.Fault = BucketFault.None;
        }
    }

    private void Set(IReadOnlyList<SimMachine> machines, BucketFault fault, TimeSpan duration)
    {
        foreach (var route in machines.Select(static machine => machine.BucketRoute))
        {
            route.Fault = fault;
            world.Timeline.After(duration, () => route.Fault = route.Fault == fault ? BucketFault.None : route.Fault);
        }
    }
}
