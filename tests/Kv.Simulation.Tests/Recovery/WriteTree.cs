using System.Globalization;
using Kv.Actors.Apply;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Simulation.Checkers;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;
using Kv.Testing.History;

namespace Kv.Simulation.Recovery;

/// <summary>Sends the <see cref="ChainedWrite"/>s of a run and remembers them. The key <c>head</c> holds the number of a store's last write.</summary>
internal sealed class WriteTree
{
    private const string HeadKey = "head";
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);
    private static readonly Actors.Mvcc.RangeQuery _head = KvMapper.QueryOf(KvMessages.Of(new KvRequest.Range(HeadKey)));

    private readonly List<ChainedWrite> _writes = [new(0, null, 0, 0)];
    private readonly List<ChainedWrite> _acknowledged = [];

    /// <summary>Stands for an empty store.</summary>
    public ChainedWrite Root => _writes[0];

    /// <summary>Number of writes that were sent.</summary>
    public int Sent => _writes.Count - 1;

    /// <summary>The writes whose success a client has seen, in that order.</summary>
    public IReadOnlyList<ChainedWrite> Acknowledged => _acknowledged;

    /// <summary>Called for each write that is acknowledged.</summary>
    public Action<ChainedWrite> OnAcknowledged { get; set; } = static _ => { };

    /// <summary>Returns the last write in a store.</summary>
    public ChainedWrite HeadOf(StoreRoot root) => root.Kv.Range(_head) is { Ok: true } found && found.Value.Kvs.ToArray() is [var head]
        ? _writes[int.Parse(head.ReadValue().Span, CultureInfo.InvariantCulture)]
        : Root;

    /// <summary>Whether a store has exactly the keys of the path to its last write.</summary>
    public bool IsComplete(StoreRoot root)
    {
        var expected = new HashSet<string>(StringComparer.Ordinal);
        for (var write = HeadOf(root); write.Parent is not null; write = write.Parent)
        {
            expected.Add(write.Key);
        }

        return expected.SetEquals(StateOf.Keys(root.Kv).Select(static kv => KvMessages.Of(kv).Key).Where(static key => key != HeadKey));
    }

    /// <summary>Writes through one machine whenever it serves, about once a second, for the rest of the run.</summary>
    public async Task WriteThroughAsync(SimMachine machine, SimCaller caller)
    {
        while (true)
        {
            await caller.Sleep(TimeSpan.FromMilliseconds(caller.Random.NextInt(300, 2000)));
            if (machine.IsServing && await caller.Call(machine, node => WriteAsync(machine, node), _timeout) is { Answered: true, Value: { } write })
            {
                caller.World.Trace?.Write($"n{machine.Number} acknowledges write {write.Number} after {write.Parent!.Number}");
                _acknowledged.Add(write);
                OnAcknowledged(write);
            }
        }
    }

    /// <returns>The write if it took effect; null if it did not, or if that is unknown.</returns>
    private async Task<ChainedWrite?> WriteAsync(SimMachine machine, KvNode node)
    {
        var parent = HeadOf(node.PublishedState.Current);
        var write = new ChainedWrite(_writes.Count, parent, machine.Number, machine.World.Timeline.Now);
        _writes.Add(write);
        var followsParent = parent == Root ? new KvCompare(HeadKey, CompareOf.Version) : new KvCompare(HeadKey, CompareOf.Value, Value: Text(parent));
        var txn = new KvRequest.Txn([followsParent], [new KvRequest.Put(write.Key, ""), new KvRequest.Put(HeadKey, Text(write))], []);
        var outcome = await KvCalls.ProposeAsync<TxnResponse>(node, new InternalRaftRequest { Txn = KvMessages.Of(txn) });
        return outcome.Ok && outcome.Value.Succeeded ? write : null;
    }

    private static string Text(ChainedWrite write) => write.Number.ToString(CultureInfo.InvariantCulture);
}
