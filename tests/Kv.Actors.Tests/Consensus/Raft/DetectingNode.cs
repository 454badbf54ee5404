using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Tests.Raft;

/// <summary>A core and its rollback detector, connected as in the Raft actor. Only the incarnation record waits for <see cref="Save"/>.</summary>
internal sealed class DetectingNode
{
    private const int ElectionTicks = 4;

    private readonly ConfState _conf;
    private readonly Action<DetectingNode, RaftMessage> _send;
    private IncarnationRecord _saved;

    /// <summary>Starts a member with an empty log.</summary>
    public DetectingNode(ulong id, ConfState conf, Incarnation now, Action<DetectingNode, RaftMessage> send)
        : this(id, conf, IncarnationRecord.First(now), new HardState(1, 0, 10), default, send)
    {
    }

    private DetectingNode(ulong id, ConfState conf, IncarnationRecord record, HardState state, LogSlice log, Action<DetectingNode, RaftMessage> send)
    {
        _conf = conf;
        _send = send;
        _saved = record;
        Incarnation = record.Current.Value;
        Core = new RaftCore(new RaftConfig { Id = id, Incarnation = Incarnation, ElectionTicks = ElectionTicks }, new Prng(Incarnation));
        Core.Restore(new SnapshotMeta(10, 1, conf), state, log);
        Core.Start();
        Core.ResumeCatchingUp(record.LeastLogForVote);
        Detector = new RollbackDetector(id, record, 2 * ElectionTicks);
        Drain();
    }

    public RaftCore Core { get; }

    public RollbackDetector Detector { get; }

    public ulong Incarnation { get; }

    /// <summary>Starts another process on this one's disk, or on a copy of its files.</summary>
    public DetectingNode StartNext(Incarnation now, bool isCopied)
    {
        var record = IncarnationRecord.Next(_saved, now, directoryMadeAt: 0, isFirst: false, logIncarnation: 0, logFile: default, isCopied);
        Entry[] entries = [.. Core.Log.Slice(Core.Log.FirstIndex, Core.Log.LastIndex)];
        return new DetectingNode(Core.Id, _conf, record, Core.HardState, new LogSlice(entries), _send);
    }

    public void Save()
    {
        _saved = Detector.Record(Core);
        Detector.Saved(_saved);
    }

    public void Tick()
    {
        Detector.Tick();
        foreach (var handshake in Detector.Due(Core, _conf.Members))
        {
            _send(this, handshake);
        }

        Detector.TryEndDoubt(Core, out _);
        if (!Detector.IsInDoubt)
        {
            Core.Tick();
        }

        Drain();
    }

    /// <summary>Proposes an entry if this process considers itself the leader.</summary>
    public void Write(byte[] data)
    {
        if (Core.Role == Role.Leader)
        {
            Core.Propose(data);
            Drain();
        }
    }

    public void Receive(RaftMessage message)
    {
        if (message is RaftMessage.Handshake handshake)
        {
            Handle(handshake);
        }
        else
        {
            Detector.Note(message);
            if (Detector.Admits(message))
            {
                Core.Step(message);
            }
        }

        Drain();
    }

    private void Handle(RaftMessage.Handshake handshake)
    {
        var wasInDoubt = Detector.IsInDoubt;
        Detector.Handle(Core, handshake, out var answer);
        if (answer is not null)
        {
            _send(this, answer);
        }

        if (Detector.IsInDoubt && !wasInDoubt)
        {
            Core.StepDown();
        }

        Detector.TryEndDoubt(Core, out _);
    }

    private void Drain()
    {
        while (Core.HasReady)
        {
            var ready = Core.TakeReady();
            foreach (var message in ready.Early.Concat(ready.Late).Where(Detector.MaySend))
            {
                message.ToIncarnation = Detector.IncarnationOf(message.To);
                _send(this, message);
            }

            Core.Advance(ready);
            Core.Applied(Core.Log.Applying);
        }
    }
}
