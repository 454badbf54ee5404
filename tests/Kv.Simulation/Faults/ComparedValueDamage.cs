using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Persistence.Incremental;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Damages a superseded value that a logged transaction has compared. A read finds the damage, and the single member is stopped at once.</summary>
/// <remarks>Only a checkpoint lets the member start again, so this cannot be combined with crashes.</remarks>
internal sealed class ComparedValueDamage(SimWorld world, Prng random, Action<string, int> count)
{
    /// <summary>The name under which the damage is counted.</summary>
    public const string Name = "damage: compared value, then an orderly stop";

    /// <summary>Compares all values, and acts once clients had time to supersede some.</summary>
    public void Begin(SimMachine machine)
    {
        if (machine is not { IsServing: true, Process: { Node: { } node } process })
        {
            return;
        }

        var fromFirstKey = ByteString.CopyFrom(0);
        var compare = new Compare
        {
            Key = fromFirstKey,
            RangeEnd = fromFirstKey,
            Target = Compare.Types.CompareTarget.Value,
            Result = Compare.Types.CompareResult.Greater,
        };
        var request = new InternalRaftRequest { Txn = new TxnRequest { Compare = { compare } } };
        var inSegments = node.PublishedState.Current.Kv.Records().Where(IsInSegment).ToList();
        process.Queue(() => _ = KvCalls.ProposeAsync<TxnResponse>(node, request));
        world.Timeline.After(TimeSpan.FromMilliseconds(100), () => process.Queue(() => Damage(machine, process, inSegments)));
    }

    private static bool IsInSegment(KeyVersion version) => version.InFile?.Path.EndsWith(SegmentInfo.Suffix, StringComparison.Ordinal) == true;

    private void Damage(SimMachine machine, SimProcess process, List<KeyVersion> versions)
    {
        if (process is not { IsGone: false, IsStopping: false, Node: { } node })
        {
            return;
        }

        var keys = node.PublishedState.Current.Kv;
        var newest = versions.FindLast(version => !version.IsLost && keys.SupersededAt(version) > keys.CompactRevision);
        if (newest is not { InFile.Path: var path } || !IsInSegment(newest) || !machine.Disk.FileExists(path))
        {
            return;
        }

        count(Name, machine.Number);
        HistoryDamage.FlipBit(world, machine, path, newest.Place.Offset, random);
        _ = newest.TryReadValue(out _);
        world.Timeline.After(TimeSpan.Zero, machine.Stop);
    }
}
