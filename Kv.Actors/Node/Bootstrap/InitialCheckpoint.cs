using Kv.Actors.Apply;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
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
    private readonly RebuiltState? _rebuilt;

    private InitialCheckpoint(StoreRoot root, RaftEvent.Checkpoint raft, ulong basis, RebuiltState? rebuilt)
    {
        Root = root;
        _raft = raft;
        Basis = basis;
        _rebuilt = rebuilt;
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
    /// <param name="values">The database's file, from <see cref="LeaveLargeValuesIn"/>; null copies all values into memory.</param>
    /// <param name="rebuilt">The state of a continuous backup, which has the keys; the source then has only the other buckets.</param>
    /// <exception cref="InvalidDataException">A record is malformed; the message names it.</exception>
    public static InitialCheckpoint Create(
        IBucketSource source, MemberIdentity identity, bool isRestored, ulong index, ulong term, ulong lastTerm, ValuesInFile? values = null,
        RebuiltState? rebuilt = null)
    {
        var members = identity.InitialMembers;
        var machine = new StateMachine(identity.Member, quotaBytes: 0).CreateEmpty(rebuilt?.Keys);
        var buckets = isRestored ? new WithoutMembers(source) : source;
        var voters = isRestored ? ConfState.Empty : new ConfState(members.Select(static member => member.Id.Value));
        machine.Restore(buckets, new SnapshotMeta(index, term, voters), file: values, keysAreLoaded: rebuilt is not null);

        // The number of the first term includes the database's hash, which distinguishes clusters restored from different databases.
        // A position in a log identifies its state too, and takes no pass over the values.
        var content = rebuilt?.Position is { } position
            ? TermHistory.NumberOf(machine.Root.Lineage.Id, position.Election, position.Index)
            : DatabaseHash.Compute(machine.Root);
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
        return new InitialCheckpoint(root, new RaftEvent.Checkpoint(root.Meta, hardState, default), basis, rebuilt);
    }

    /// <summary>Lets the values of a large database stay in its file until <see cref="Save"/> copies them, so that they need not fit into memory.</summary>
    public static ValuesInFile? LeaveLargeValuesIn(IDisk disk, string path, long bytes) =>
        new ValuePlacement(disk, MemoryBudget.OfProcess.ValueBytes).Open(path, bytes);

    /// <summary>Writes the checkpoint; it is durable when this returns.</summary>
    public void Save(IDisk disk, string directory, TimeProvider clock)
    {
        var checkpoints = ICheckpointStore.For(disk, directory, RaftActor.Id);
        _rebuilt?.MoveSegmentsTo(checkpoints.Segments);
        checkpoints.WriteInitial(Root, _raft, clock);
    }

    /// <summary>A view of a database without the members and alarms of the cluster that it was saved from.</summary>
    private sealed class WithoutMembers(IBucketSource source) : IBucketSource
    {
        public IBucketCursor? Open(ReadOnlySpan<byte> name) =>
            name.SequenceEqual("members"u8) || name.SequenceEqual("members_removed"u8) || name.SequenceEqual("alarm"u8) ? null : source.Open(name);
    }
}
