using Kv.Actors.Backups;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>
/// The start of member a of the cluster a, b, c, built from the phrases of the start-up table. Reveals a fact only when the decision asks for it.
/// </summary>
internal sealed class StartScenario
{
    private const string OwnUrl = "http://a:2380";

    private static readonly KvSettings _defaults = KvSettings.Read(NodeBootstrapper.Merge(["kv.data-dir = \"/data\""])) with
    {
        Name = "a",
        AdvertisePeerUrls = [OwnUrl],
        InitialMembers = Members("a", "b", "c"),
    };

    private static readonly MemberIdentity _initial = NewIdentity.FromFlags(_defaults);
    private static readonly MemberIdentity _own = _initial with { Log = new Guid(1, 0, 0, new byte[8]) };
    private static readonly StoredBackup _backup = new("/backups/old.db", 10, new Lineage(5, LineageOrigin.Bootstrap, 7), MemberSet.Empty);

    private KvSettings _settings = _defaults;
    private DiskFacts _disk = new()
    {
        Markers = new DiskFacts.OperatorMarkers(),
        Stored = new DiskFacts.StoredIdentity(null),
        Log = new DiskFacts.OpenedLog(),
        IsRejoining = false,
        Backup = Usable(new RestorePlan { Backup = _backup, Damaged = [], Newer = [], Members = _initial.InitialMembers, Token = "", Initial = _initial }),
        EarlierBackups = new FoundBackups(null, []),
    };

    private PeerMessage.MemberListResponse? _answer;
    private bool _cannotReadBackups;

    public StartScenario(string disk, string flags, string cluster)
    {
        Array.ForEach(Phrases(disk), ApplyDisk);
        Array.ForEach(Phrases(flags), ApplyFlag);
        Array.ForEach(Phrases(cluster), ApplyCluster);
    }

    /// <summary>The steps that the decision has asked for.</summary>
    public List<StartStep> Steps { get; } = [];

    public StartPlan Decide()
    {
        var (disk, peers) = (new DiskFacts { IsEtcdDirectory = _disk.IsEtcdDirectory, IsCopy = _disk.IsCopy }, PeerAnswers.None);
        while (true)
        {
            var plan = StartPlan.Decide(disk, _settings, peers);
            if (plan is not StartPlan.Gather gather)
            {
                return plan;
            }

            Assert.All(Steps, earlier => Assert.True(earlier < gather.Step, $"{gather.Step} after {earlier}"));
            Steps.Add(gather.Step);
            (disk, peers) = gather.Step switch
            {
                StartStep.LockDirectory => (disk with { Markers = _disk.Markers }, peers),
                StartStep.ReadIdentity => (disk with { Stored = _disk.Stored }, peers),
                StartStep.AskClusterId => (disk, peers with { ConfiguredCluster = new(_answer) }),
                StartStep.OpenLog => (disk with { Log = _disk.Log }, peers),
                StartStep.BeginWithoutData => (disk with { IsRejoining = _disk.IsRejoining }, peers),
                StartStep.FindEarlierBackups when _cannotReadBackups && _answer is not null && MemberLists.IsRunning(_answer) =>
                    (disk, peers with { WhileWaitingForBackups = new(_answer) }),
                StartStep.FindEarlierBackups => (disk with { EarlierBackups = _disk.EarlierBackups }, peers with { WhileWaitingForBackups = new(null) }),
                StartStep.ReadBackup => (disk with { Backup = _disk.Backup }, peers),
                StartStep.WaitForOtherMembers => (disk, peers with { BeforeBootstrap = new(_answer, gather.Member!) }),
                StartStep.AskToJoin => (disk, peers with { ForJoin = new(_answer, ["http://b:2380"]) }),
                _ => throw Unknown($"{gather.Step}"),
            };
        }
    }

    private static string[] Phrases(string cell) => cell.Split(", ", StringSplitOptions.RemoveEmptyEntries);

    private static InitialMember[] Members(params string[] names) => [.. names.Select(static name => new InitialMember(name, [$"http://{name}:2380"]))];

    private static DiskFacts.NamedBackup Usable(RestorePlan plan) => new(plan, plan.WhyNotHere);

    private static ArgumentException Unknown(string phrase) => new($"The scenario does not know \"{phrase}\".");

    /// <summary>The member list of a cluster. In a running one, b and c have served and a has not.</summary>
    private static PeerMessage.MemberListResponse Answer(Lineage lineage, bool isRunning) =>
        new([.. _initial.InitialMembers.Select(member => isRunning && member.Name != "a" ? Served(member) : member)], [], 1)
        {
            Cluster = _initial.Cluster,
            SenderLineage = lineage,
        };

    private static ClusterMember Served(ClusterMember member) => member with { ClientUrls = ["http://client:2379"] };

    private void ApplyDisk(string phrase)
    {
        var (stored, plan) = (_disk.Stored!, _disk.Backup!.Plan!);
        var strangers = NewIdentity.FromFlags(_defaults with { Name = "x", InitialMembers = Members("x", "y") });
        _cannotReadBackups |= phrase == "unreadable backups";
        _disk = phrase switch
        {
            "no data" or "unreadable backups" => _disk,
            "own data" => WithIdentity(_own),
            "etcd's data" => _disk with { IsEtcdDirectory = true },
            "a removed member's data" => WithIdentity(_own with { Removed = true }),
            "another member's data" => WithIdentity(NewIdentity.FromFlags(_defaults with { Name = "b" })),
            "another cluster's data" => WithIdentity(strangers),
            "data from another address" => WithIdentity(strangers with { Cluster = _initial.Cluster }),
            "damaged identity" => _disk with { Stored = stored with { Damage = new DamagedFileException("/data/member/kvactors-member", 0, "not JSON") } },
            "incomplete log" => _disk with { Log = new DiskFacts.OpenedLog(Failure: new LostStateException("the log is an old copy", "/data")) },
            "intact log" => _disk with { Log = new DiskFacts.OpenedLog(LacksIdentity: true) },
            "read-only copy" => _disk with { IsCopy = true },
            "`kvactors-recovering`" => _disk with { Markers = _disk.Markers! with { InterruptedCommand = "kvactors recover --put-back" } },
            "`kvactors-split`" => _disk with { Markers = _disk.Markers! with { Split = "the cluster is split" } },
            "`kvactors-unusable`" => _disk with { Stored = stored with { Unusable = "its data differs" } },
            "`kvactors-founded`" => _disk with { Stored = stored with { HasServed = true } },
            "`kvactors-rejoining`" => _disk with { IsRejoining = true },
            "earlier backups" => _disk with { EarlierBackups = new FoundBackups(new EarlierBackup("/backups", Revision: 10, Time: 0), []) },
            "no usable backup" => _disk with { Backup = new DiskFacts.NamedBackup(null, "no backup can be restored") },
            "a newer backup" => _disk with { Backup = Usable(plan with { Newer = [_backup with { Path = "/backups/new.db", Revision = 20 }] }) },
            "a backup without this member" => _disk with { Backup = Usable(plan with { Initial = null, WhyNotHere = "it is not among the members" }) },
            _ => throw Unknown(phrase),
        };

        DiskFacts WithIdentity(MemberIdentity identity) => _disk with { Stored = stored with { Identity = identity } };
    }

    private void ApplyFlag(string phrase) => _settings = phrase switch
    {
        "manage" => _settings with { ManagesMembers = true },
        "size" => _settings with { Size = new SizeSetting(3, "") },
        "replica" => _settings with { IsReplica = true },
        "force" => _settings with { ForceNewCluster = true },
        "restore" => _settings with { RestoreFrom = "/backups" },
        "existing" => _settings with { JoinsExistingCluster = true },
        "listed alone" => _settings with { InitialMembers = Members("a") },
        "not listed" => _settings with { InitialMembers = Members("b", "c") },
        "outdated list" => _settings with { InitialMembers = Members("a", "b") },
        "listed with another URL" => _settings with { AdvertisePeerUrls = ["http://elsewhere:2380"] },
        _ => throw Unknown(phrase),
    };

    private void ApplyCluster(string phrase) => _answer = phrase switch
    {
        "no answer" => null,
        "starting" => Answer(Lineage.Empty, isRunning: false),
        "running" => Answer(_backup.Lineage, isRunning: true),
        "restoring" => Answer(new Lineage(0, LineageOrigin.RestoreAtStart, 9), isRunning: false),
        "restored" => Answer(new Lineage(6, LineageOrigin.RestoreAtStart, 9), isRunning: true),
        "0.4.0" => _answer! with { KnowsReplicas = false },
        "has served" => WithSelf(Served),
        "added" => WithSelf(static self => self with { Id = new NodeId(99) }),
        "added as learner" => WithSelf(static self => self with { Id = new NodeId(99), IsLearner = true }),
        "not a member" => _answer! with { Members = _answer!.Members.RemoveAll(static member => member.Name == "a") },
        _ => throw Unknown(phrase),
    };

    private PeerMessage.MemberListResponse WithSelf(Func<ClusterMember, ClusterMember> change) =>
        _answer! with { Members = [.. _answer!.Members.Select(member => member.Name == "a" ? change(member) : member)] };
}
