using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Simulation.Checkers;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>The state after every committed entry, and the times at which the entry was committed and applied.</summary>
/// <remarks>
/// Members publish a state only after a batch of entries, so the model applies the committed log itself, without checkpoints, files or the backup's code. It
/// must agree with the members, whose states are checked against the clients' history.
/// </remarks>
internal sealed class LogModel(SimWorld world, InvariantChecker checker)
{
    private readonly StateMachine _machine = new(default, quotaBytes: 0);
    private readonly List<StoreRoot> _states = [];
    private readonly List<long> _committedAt = [];
    private readonly Dictionary<ulong, long> _lastAppliedAt = [];
    private readonly Dictionary<SimProcess, ulong> _applied = [];

    /// <summary>Index of the last entry.</summary>
    public ulong LastIndex => checker.Committed;

    /// <summary>Whether any wall clock has been wrong. The times in the backup then mean nothing.</summary>
    public bool HasClockJumped { get; private set; }

    /// <summary>The time of a correct clock, in milliseconds since 1970.</summary>
    public long Time => (world.Machines[0].Clock.GetUtcNow() - world.Machines[0].Clock.Offset).ToUnixTimeMilliseconds();

    /// <summary>The state after an entry.</summary>
    public StoreRoot this[ulong index]
    {
        get
        {
            while ((ulong)_states.Count < index)
            {
                _states.Add(Apply(checker.CommittedAt((ulong)_states.Count + 1)));
            }

            return _states[(int)index - 1];
        }
    }

    /// <summary>Describes the data that a restored cluster must have: keys with all their numbers, leases and users.</summary>
    public static string DataOf(StoreRoot root) =>
        string.Join(' ', StateOf.Keys(root.Kv).Select(static kv =>
            $"{Encoding.UTF8.GetString(kv.Key)}={Encoding.UTF8.GetString(kv.ReadValue().Span)}@{kv.CreateRevision}/{kv.ModRevision}/{kv.Version}/{kv.Lease}"))
        + $"; leases {string.Join(' ', root.Leases.InOrder().Select(static lease => $"{lease.Id}/{lease.TtlSeconds}"))}; {UsersOf(root)}";

    /// <summary>Describes a whole state. The hash adds the members and the remaining times of the leases.</summary>
    public static string Describe(StoreRoot root) =>
        $"revision {root.Kv.CurrentRevision} compacted {root.Kv.CompactRevision} hash {StateOf.Root(root):x8}: {DataOf(root)}";

    /// <summary>The time at which an entry was first known to be committed.</summary>
    public long CommittedAt(ulong index) => _committedAt[(int)index - 1];

    /// <summary>The last time at which any member applied an entry, also while it replayed its log.</summary>
    public long LastAppliedAt(ulong index) => _lastAppliedAt.GetValueOrDefault(index, long.MaxValue);

    /// <summary>Records the progress of a process after its turn.</summary>
    public void AfterTurn(SimProcess process)
    {
        HasClockJumped |= process.Machine.Clock.Offset != TimeSpan.Zero;
        while ((ulong)_committedAt.Count < process.Raft?.Log.Committed)
        {
            _committedAt.Add(Time);
        }

        if (process.Node is not { } node || node.PublishedState.Current.AppliedIndex == _applied.GetValueOrDefault(process)
            || node.Setup.Member.AppliedLog?.Range is not var (first, last))
        {
            return;
        }

        for (var index = Math.Max(first, _applied.GetValueOrDefault(process) + 1); index <= last; index++)
        {
            _lastAppliedAt[index] = Time;
        }

        _applied[process] = node.PublishedState.Current.AppliedIndex;
    }

    /// <summary>Checks that the running members have the model's state.</summary>
    public void CompareWithMembers()
    {
        foreach (var root in world.Machines.Select(static machine => machine.Process?.Node?.PublishedState.Current).OfType<StoreRoot>())
        {
            if (root.AppliedIndex > 0 && root.AppliedIndex <= LastIndex && Summarize(root) != Summarize(this[root.AppliedIndex]))
            {
                throw new ViolationException($"at index {root.AppliedIndex} a member has {Summarize(root)}, the model {Summarize(this[root.AppliedIndex])}");
            }
        }

        static string Summarize(StoreRoot root) => $"revision {root.Kv.CurrentRevision} hash {StateOf.Root(root, readsFiles: false):x8} {UsersOf(root)}";
    }

    private static string UsersOf(StoreRoot root) => $"users {string.Join(' ', root.Auth.Users.Values.Select(static user => user.ToRecord()))}; "
        + $"roles {string.Join(' ', root.Auth.Roles.Values)}; auth {root.Auth.IsEnabled}";

    private StoreRoot Apply(Entry entry)
    {
        if (entry.IsConfChange)
        {
            _machine.Apply(RaftWire.DecodeConfChange(entry));
        }
        else if (entry.Type == EntryType.TermStart)
        {
            _machine.BeginTerm(entry);
        }
        else if (!entry.Data.IsEmpty)
        {
            _machine.Apply(RequestReader.Read(entry.Data), entry.Index, isAwaited: false);
        }

        _machine.TakeLeaseChanges();
        var root = _machine.Publish(entry.Index, entry.Term);
        _machine.Store.TakeChanges();
        return root;
    }
}
