using System.Text;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Leadership;

/// <summary>Moves leadership to the voter that <see cref="LeaderPreference"/> chooses. A cluster without priorities sends nothing.</summary>
internal sealed class LeaderPriorityFeature(RunningCore node) : NodeFeature
{
    private readonly NodeSetup _setup = node.Setup;
    private volatile bool _isServing;
    private int _isTransferring;

    /// <summary>The other voters that this member is connected to.</summary>
    public List<NodeId> ConnectedVoters
    {
        get
        {
            var voters = _setup.Member.PublishedState.Current.Members.All.Where(static member => !member.IsLearner).Select(static member => member.Id);
            return [.. voters.Where(voter => _setup.Member.Connected.ConnectedSince(voter) is not null)];
        }
    }

    /// <summary>Whether this member could lead. If not, its silence counts against it.</summary>
    public bool IsCandidate => _isServing && Status.Raft is { HasLeader: true, IsLearner: false }
        && !_setup.Member.PublishedState.Current.Alarms.Contains(Status.Self, AlarmType.Corrupt);

    private NodeStatus Status => _setup.Member.Status;

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <inheritdoc/>
    public override void Start()
    {
        _setup.Handlers.Serve(PeerRpc.Candidacy, body =>
        {
            var reason = Consider(LeaderCandidacy.Parser.ParseFrom(body.Span));
            return Task.FromResult(new PeerReply(KvError.None, Encoding.UTF8.GetBytes(reason)));
        });
        if (_setup.Settings.LeaderPriority > 0 && !_setup.Host.IsCopy)
        {
            node.TopLevel.Start(ActorProps.Of(() => new CandidacyActor(this, node)), "leader-candidacy");
        }
    }

    /// <inheritdoc/>
    public override void AfterPublish() => _isServing = true;

    /// <inheritdoc/>
    public override Task StopAsync()
    {
        _isServing = false;
        return Task.CompletedTask;
    }

    /// <summary>Returns this member's figures.</summary>
    public LeaderCandidacy Describe() => new()
    {
        Member = Status.Self.Value,
        Incarnation = _setup.Incarnations.Current.Value,
        Priority = _setup.Settings.LeaderPriority,
        IsLeader = Status.Raft.IsLeader,
        AppliedIndex = Status.AppliedIndex,
        WriteMicroseconds = (long)WriteTime().TotalMicroseconds,
        ConnectedVoters = ConnectedVoters.Count,
    };

    /// <summary>A write that hangs has not been measured yet.</summary>
    private TimeSpan WriteTime() => _setup.DiskWait.Elapsed is var wait && wait >= _setup.Settings.ElectionTimeout ? wait : Status.WriteTime;

    /// <summary>Records a candidacy, and on the leader begins the transfer if it is due.</summary>
    /// <returns>The leader's reason to keep leadership; empty for none.</returns>
    private string Consider(LeaderCandidacy candidacy)
    {
        var raft = Status.Raft;
        var now = Now;
        var preference = node.Transfer.Preference;
        var own = Describe();
        preference.Add(candidacy, own, raft.Leader, Status.CommitIndex, now);
        if (!raft.IsLeader)
        {
            return "";
        }

        var reason = preference.WhyNot(candidacy.Member, own.Priority, raft.Term, Status.LeaderSince, now);
        if (reason is null && Interlocked.Exchange(ref _isTransferring, 1) == 0)
        {
            _ = TransferAsync(candidacy);
        }

        return reason ?? "";
    }

    private async Task TransferAsync(LeaderCandidacy candidacy)
    {
        var target = new NodeId(candidacy.Member);
        node.Logger(nameof(LeaderPriorityFeature)).Info(
            "another voter has a higher leader priority, so this leader transfers leadership",
            [("local-member-id", Status.Self), ("transferee-member-id", target), ("transferee-priority", candidacy.Priority)]);
        _setup.Shared.Metrics.PriorityTransfers.Add();
        if (await node.Transfer.TransferAsync(target, CancellationToken.None).ConfigureAwait(false) == KvError.LeaderTransferTimeout)
        {
            node.Transfer.Preference.TransferFailed(candidacy.Member, Now);
        }

        Volatile.Write(ref _isTransferring, 0);
    }
}
