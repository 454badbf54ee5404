using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Tests.Raft;

/// <summary>Raft cores whose writes and messages a test completes one by one. Node 1 leads term 2, and all nodes have applied entry 11.</summary>
internal sealed class CoreCluster
{
    private readonly Dictionary<ulong, RaftCore> _cores = [];
    private readonly Dictionary<ulong, Ready> _writes = [];
    private readonly List<RaftMessage> _sent = [];
    private readonly List<(ulong Node, ReadState Read)> _reads = [];
    private readonly HashSet<ulong> _pausedStores = [];

    public CoreCluster(
        ConfState conf, long maxUnsyncedBytes = 1 << 20, long maxBacklogBytes = long.MaxValue, long windowBytes = 1 << 20, ulong replica = RaftConfig.None)
    {
        foreach (var id in conf.Members)
        {
            var config = new RaftConfig
            {
                Id = id,
                PreVote = false,
                IsReplica = id == replica,
                MaxUnsyncedBytes = maxUnsyncedBytes,
                MaxBacklogBytes = maxBacklogBytes,
                MaxMessageBytes = windowBytes,
                MaxInflightBytes = windowBytes,
            };
            var core = new RaftCore(config, new Prng(id)) { Replicas = [replica] };
            core.Restore(new SnapshotMeta(10, 1, conf), new HardState(1, 0, 10), default);
            core.Start();
            _cores.Add(id, core);
        }

        this[1].Campaign();
        Settle();
    }

    public RaftCore this[ulong id] => _cores[id];

    public void PauseStore(ulong id) => _pausedStores.Add(id);

    /// <summary>Applies the entries that wait for a node's state machine. They must include no membership change.</summary>
    public void ResumeStore(ulong id)
    {
        _pausedStores.Remove(id);
        this[id].Applied(this[id].Log.Applying);
    }

    /// <summary>Delivers the messages from one node to another, without completing a write.</summary>
    /// <param name="change">Changes each message on its way.</param>
    /// <returns>The messages.</returns>
    public List<RaftMessage> Deliver(ulong from, ulong to, Func<RaftMessage, RaftMessage>? change = null)
    {
        Drain(from);
        var messages = _sent.FindAll(message => (message.From, message.To) == (from, to));
        _sent.RemoveAll(message => (message.From, message.To) == (from, to));
        messages.ForEach(message => this[to].Step(change?.Invoke(message) ?? message));
        Drain(to);
        return messages;
    }

    /// <summary>Completes a node's write in flight.</summary>
    public void Sync(ulong id)
    {
        Drain(id);
        if (_writes.Remove(id, out var ready))
        {
            Finish(id, ready);
            Drain(id);
        }
    }

    /// <summary>Completes all writes and delivers all messages.</summary>
    public void Settle()
    {
        do
        {
            foreach (var from in _cores.Keys)
            {
                Sync(from);
                foreach (var to in _cores.Keys)
                {
                    Deliver(from, to);
                }
            }

            _sent.RemoveAll(message => !_cores.ContainsKey(message.To));
        }
        while (_sent.Count > 0 || _writes.Count > 0);
    }

    /// <summary>Returns the indexes of a node's confirmed reads.</summary>
    public IEnumerable<ulong> ReadsOf(ulong id)
    {
        Drain(id);
        return [.. _reads.Where(read => read.Node == id).Select(static read => read.Read.Index)];
    }

    private void Drain(ulong id)
    {
        var core = this[id];
        Apply(core, core.TakeCommitted());
        _sent.AddRange(core.TakeEarly());
        _reads.AddRange(core.TakeReads().Select(read => (id, read)));
        while (core.HasReady)
        {
            var ready = core.TakeReady();
            _sent.AddRange(ready.Early);
            _reads.AddRange(ready.Reads.Select(read => (id, read)));
            if (ready.MustSync)
            {
                _writes.Add(id, ready);
            }
            else
            {
                Finish(id, ready);
            }
        }
    }

    private void Finish(ulong id, Ready ready)
    {
        _sent.AddRange(ready.Late);
        Apply(this[id], ready.Committed);
        this[id].Advance(ready);
    }

    private void Apply(RaftCore core, LogSlice entries)
    {
        if (_pausedStores.Contains(core.Id))
        {
            return;
        }

        foreach (var entry in entries)
        {
            if (entry.IsConfChange)
            {
                core.ApplyConfChange(entry);
            }

            core.Applied(entry.Index);
        }
    }
}
