using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Persistence.Incremental;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Faults;

/// <summary>Damages a superseded value of a single member, whose operator has no copy of the file.</summary>
internal sealed class HistoryDamage(SimWorld world, Prng random, Action<string, int> count)
{
    /// <summary>The name under which the damage is counted.</summary>
    public const string Name = "damage: superseded value without a copy";

    /// <summary>Flips a bit of a superseded value, and records that for the checkers.</summary>
    public static void FlipBit(SimWorld world, SimMachine machine, string path, long offset, Prng random)
    {
        world.Trace?.Write($"n{machine.Number} {path} at {offset}");
        machine.HasHistoryDamage = true;
        machine.DamagedFiles.Add(Path.GetFileName(path));
        var bytes = machine.Disk.ReadAll(path);
        bytes[offset] ^= (byte)(1 << random.NextInt(8));
        machine.Disk.Overwrite(path, bytes);
    }

    /// <summary>Damages a value in most calls, if the plan allows that, and sometimes kills the member.</summary>
    /// <returns>The path of the segment; null if nothing was damaged.</returns>
    public string? TryDamage(SimMachine machine)
    {
        if (!world.Setup.Plan.Faults.HasFlag(FaultKinds.NoCopy) || world.Members.Count != 1 || random.NextBool(0.2)
            || Superseded(machine, machine.Process!.Node!.PublishedState.Current.Kv) is not { Count: > 0 } values)
        {
            return null;
        }

        var (path, offset) = values[random.NextInt(values.Count)];
        count(Name, machine.Number);
        FlipBit(world, machine, path, offset, random);
        if (random.NextBool(0.3))
        {
            machine.Kill();
        }

        return path;
    }

    /// <summary>Acts as the operator of a single member, who compacts the history whenever the member raises its alarm.</summary>
    public void AnswerAlarms() => world.Timeline.After(TimeSpan.FromSeconds(2), () =>
    {
        if (world.Machines[0].Process is { IsGone: false, Node: { LostValues: not null } node } process)
        {
            var revision = node.PublishedState.Current.Kv.CurrentRevision;
            world.Count(StorageEvents.CompactionForDamage);
            world.Compactions.Add(revision);
            var request = new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision } };
            process.Queue(() => _ = KvCalls.ProposeAsync<CompactionResponse>(node, request));
        }

        AnswerAlarms();
    });

    /// <summary>Lists the places of the values in the newest checkpoint that a later write has replaced or deleted.</summary>
    private static List<(string Path, long Offset)> Superseded(SimMachine machine, MvccRoot keys)
    {
        var files = new SegmentDirectory(machine.Disk, StoredFiles.DirectoryOf(machine));
        var reader = new SegmentReader();
        var values = new List<(string, long)>();
        foreach (var segment in StoredFiles.Manifests(machine).LastOrDefault() ?? [])
        {
            using var file = files.Open(segment);
            if (machine.Disk.FileExists(file.Path + StoredFiles.MarkerSuffix))
            {
                continue;                                      // a false marker says that this damage has stopped the member, so a start refuses it
            }

            for (reader.Begin(file, segment); reader.MoveNext();)
            {
                if (reader.Fields.ValueLength > 0 && keys.Get(reader.Key)?.ModRevision != reader.Fields.Id.Main)
                {
                    values.Add((file.Path, reader.ValueOffset));
                }
            }
        }

        return values;
    }
}
