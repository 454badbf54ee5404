using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The first checkpoint of an initial member whose keys come from an etcd database or a backup.</summary>
internal sealed class InitialCheckpoint
{
    private readonly RaftEvent.Checkpoint _raft;
    private readonly InitialKeys _keys;

    private InitialCheckpoint(StoreRoot root, RaftEvent.Checkpoint raft, ulong basis, InitialKeys keys)
    {
        Root = root;
        _raft = raft;
        Basis = basis;
        _keys = keys;
    }

    public StoreRoot Root { get; }

    /// <summary>The basis of the lineage that begins here: the same on every member that restores this database into this cluster.</summary>
    public ulong Basis { get; }

    /// <summary>Loads a database.</summary>
    /// <param name="source">The buckets.</param>
    /// <param name="identity">The identity that the flags give this member.</param>
    /// <param name="isRestored">Whether the database lists the members of another cluster, which the initial members replace.</param>
    /// <param name="index">The Raft index that the member continues from.</param>
    /// <param name="term">Term of that entry.</param>
    /// <param name="lastTerm">The highest term that the member has seen.</param>
    /// <param name="keys">Says how the keys are loaded. For a continuous backup, the source has only the other buckets.</param>
    /// <exception cref="InvalidDataException">A record is malformed; the message names it.</exception>
    public static InitialCheckpoint Create(
        IBucketSource source, MemberIdentity identity, bool isRestored, ulong index, ulong term, ulong lastTerm, InitialKeys keys)
    {
        var members = identity.InitialMembers;
        var buckets = isRestored ? new WithoutMembers(source) : source;
        var voters = isRestored ? ConfState.Empty : new ConfState(members.Select(static member => member.Id.Value));
        var (machine, content) = Load(buckets, keys, identity.Member, new SnapshotMeta(index, term, voters));

        // The number of the first term includes the database's hash, which distinguishes clusters restored from different databases.
        var firstTerm = TermHistory.NumberOf(identity.Cluster.Value, content, term);
        machine.BeginTerm(new Entry(term, 1, EntryType.TermStart, TermHistory.ToData(firstTerm)));
        if (isRestored)
        {
            foreach (var member in members)
            {
                machine.Apply(new ConfChange(ConfChangeType.AddNode, member.Id.Value, member.ToJson()).AsV2());
            }
        }

        var root = machine.Publish(index, term);
        if (root.Members.Count != members.Length || root.ConfState.Voters.Length != members.Length)
        {
            throw new InvalidOperationException($"{members.Length} members gave a configuration of {root.ConfState}");
        }

        var hash = members.Aggregate(firstTerm, (sum, member) => TermHistory.NumberOf(sum, member.Id.Value, index));
        var basis = Math.Max(hash, LineageTag.EmptyBasis + 1);
        var hardState = new HardState(Math.Max(term, lastTerm), 0, index);
        return new InitialCheckpoint(root, new RaftEvent.Checkpoint(root.Meta, hardState, default), basis, keys);
    }

    /// <summary>Writes the checkpoint; it is durable when this returns.</summary>
    public void Save(IDisk disk, string directory, TimeProvider clock)
    {
        var checkpoints = ICheckpointStore.For(disk, directory, RaftActor.Id, _keys.Limits);
        _keys.Rebuilt?.MoveSegmentsTo(checkpoints.Segments);
        checkpoints.WriteInitial(Root, _raft, clock);
    }

    /// <summary>Loads the state, and returns it with a number that identifies the database.</summary>
    private static (StateMachine Machine, ulong Content) Load(IBucketSource source, InitialKeys keys, NodeId self, SnapshotMeta meta)
    {
        if (keys.Rebuilt is { Position: var position } rebuilt)
        {
            // A position in a log identifies its state too, and takes no pass over the values.
            var machine = Restore(rebuilt.Keys);
            return (machine, TermHistory.NumberOf(machine.Root.Lineage.Id, position.Election, position.Index));
        }

        if (!keys.DiscardsHistory)
        {
            var machine = Restore(loaded: null);
            return (machine, DatabaseHash.Compute(machine.Root));
        }

        // The hash includes the history, because it must equal that of the members which load it.
        var compactRevision = EtcdSchema.ReadMetadata(source).CompactRevision;
        var empty = new MvccStore();
        empty.Restore([], compactRevision);
        var hash = DatabaseHash.Compute(Restore(empty).Root, NewestVersions.KeptBy(EtcdSchema.ReadKeys(source, keys.Values), compactRevision));
        var newest = NewestVersions.Load(EtcdSchema.ReadKeys(source, keys.Values), compactRevision);
        return (Restore(newest), hash);

        StateMachine Restore(MvccStore? loaded)
        {
            var restored = new StateMachine(self, quotaBytes: 0).CreateEmpty(loaded);
            restored.Restore(source, meta, file: keys.Values, keysAreLoaded: loaded is not null);
            return restored;
        }
    }

    /// <summary>A view of a database without the members and alarms of the cluster that it was saved from.</summary>
    private sealed class WithoutMembers(IBucketSource source) : IBucketSource
    {
        public IBucketCursor? Open(ReadOnlySpan<byte> name) =>
            name.SequenceEqual("members"u8) || name.SequenceEqual("members_removed"u8) || name.SequenceEqual("alarm"u8) ? null : source.Open(name);
    }
}
