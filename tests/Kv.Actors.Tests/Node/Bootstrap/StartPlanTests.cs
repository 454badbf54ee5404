using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

public sealed class StartPlanTests
{
    private const string Header = "| On disk | Flags | Other members | Decision |";

    /// <summary>The table of docs/internals/start-up.md, which explains the phrases. A refusal quotes a part of its reason.</summary>
    private static readonly (string Disk, string Flags, string Cluster, string Decision)[] _table =
    [
        // A member with data
        ("etcd's data", "", "", "Migrate"),
        ("own data", "", "", "Resume"),
        ("own data", "restore", "running", "Resume"),
        ("own data, earlier backups", "existing", "no answer", "Resume"),
        ("own data", "force", "", "Resume as a cluster of one"),
        ("own data, `kvactors-recovering`", "force", "", "Refuse: `run it again`"),
        ("own data, `kvactors-split`", "manage", "", "Refuse: `the cluster is split`"),
        ("own data, `kvactors-split`", "force", "", "Resume as a cluster of one"),
        ("own data, `kvactors-unusable`", "", "", "Resume"),
        ("own data, `kvactors-unusable`", "manage", "", "Rejoin, and give up the data"),
        ("own data, `kvactors-unusable`", "manage, force", "", "Resume as a cluster of one"),
        ("own data, incomplete log", "", "", "Refuse: `the log is an old copy`"),
        ("own data, incomplete log", "manage", "", "Rejoin, and set the data aside"),
        ("damaged identity", "", "", "Refuse: `kvactors-member`"),
        ("damaged identity", "manage", "", "Rejoin, and set the data aside"),
        ("damaged identity, intact log", "force", "", "Resume as a cluster of one"),
        ("a removed member's data", "", "", "Refuse: `permanently removed`"),
        ("a removed member's data", "manage", "", "Rejoin, and set the data aside"),
        ("a removed member's data", "manage, force", "", "Resume as a cluster of one"),
        ("another member's data", "manage", "", "Refuse: `mount the volume of`"),
        ("another member's data", "force", "", "Resume as a cluster of one"),
        ("another cluster's data", "manage", "running", "Refuse: `belong to cluster`"),
        ("another cluster's data", "manage", "no answer", "Resume"),
        ("another cluster's data", "", "running", "Resume"),
        ("data from another address", "manage", "running", "Resume"),

        // A member without data
        ("no data", "listed alone", "no answer", "Bootstrap alone"),
        ("no data", "listed alone, force", "no answer", "Bootstrap alone"),
        ("no data", "", "no answer", "Bootstrap"),
        ("no data", "", "starting", "Bootstrap"),
        ("no data", "", "running", "Bootstrap late"),
        ("no data, `kvactors-founded`", "", "starting", "Bootstrap late"),
        ("no data, earlier backups", "", "no answer", "Refuse: `this cluster has run before`"),
        ("no data, earlier backups", "", "starting", "Refuse: `this cluster has run before`"),
        ("no data, earlier backups", "", "running", "Bootstrap late"),
        ("no data, unreadable backups", "", "running", "Bootstrap late"),
        ("no data, read-only copy", "force", "", "Refuse: `holds no data`"),
        ("no data", "not listed", "", "Refuse: `couldn't find local name`"),
        ("no data", "listed with another URL", "", "Refuse: `missing from --initial-advertise-peer-urls`"),
        ("no data", "", "running, has served", "Refuse: `has already been bootstrapped`"),
        ("no data", "manage", "running, has served", "Rejoin"),
        ("no data", "", "running, added", "Refuse: `--initial-cluster-state=existing`"),
        ("no data", "manage", "running, added", "Rejoin"),
        ("no data", "manage", "running, not a member", "Refuse: `etcdctl member add`"),
        ("no data", "", "starting, not a member", "Bootstrap"),
        ("no data", "manage, size", "running, not a member", "Rejoin"),
        ("no data", "manage, size, not listed", "", "Rejoin"),
        ("no data", "", "restored", "Join"),
        ("no data", "existing", "running, added", "Join"),
        ("no data", "existing", "no answer", "Refuse: `cannot fetch cluster info from peer urls`"),
        ("no data", "existing", "running, has served", "Refuse: `has already been bootstrapped`"),
        ("no data", "existing, manage", "running, has served", "Rejoin"),
        ("no data", "existing, outdated list", "running, added", "Refuse: `member count is unequal`"),
        ("no data", "existing, outdated list, manage", "running, added", "Join"),
        ("no data", "existing, outdated list", "restored", "Join"),
        ("no data", "existing, manage", "running, not a member", "Refuse: `error validating peerURLs`"),
        ("no data", "existing, manage, size", "running, not a member", "Rejoin"),

        // A member without data, with --restore-from
        ("no data", "restore", "no answer", "Restore"),
        ("no data", "restore, existing", "no answer", "Restore"),
        ("no data", "restore", "restoring", "Restore"),
        ("no data", "restore", "restored", "Join"),
        ("no data", "restore", "running", "Join"),
        ("no data, unreadable backups", "restore", "restored", "Join"),
        ("no data", "restore", "restored, has served", "Refuse: `has already been bootstrapped`"),
        ("no data", "restore, manage", "restored, has served", "Rejoin"),
        ("no data, a newer backup", "restore", "no answer", "Refuse: `there is a newer backup`"),
        ("no data, no usable backup", "restore", "no answer", "Refuse: `no backup can be restored`"),
        ("no data, no usable backup", "restore", "restoring", "Join"),
        ("no data, a backup without this member", "restore", "no answer", "Refuse: `This member restores no backup`"),
        ("no data, a backup without this member", "restore", "restored, not a member", "Refuse: `etcdctl member add`"),
        ("no data, a backup without this member", "restore", "restored, added", "Join"),

        // A replica without data
        ("no data", "replica", "no answer", "Refuse: `cannot fetch cluster info from peer urls`"),
        ("no data", "replica, restore", "running, added as learner", "Join"),
        ("no data", "replica", "running", "Refuse: `the cluster lists it as a voter`"),
        ("no data", "replica", "running, not a member", "Refuse: `etcdctl member add a --learner`"),
        ("no data", "replica, manage, not listed", "running, not a member", "Rejoin"),
        ("no data", "replica", "running, has served", "Refuse: `has already been bootstrapped`"),
        ("no data", "replica, manage", "running, has served", "Rejoin"),
        ("no data", "replica, manage", "running, not a member, 0.4.0", "Refuse: `--replica needs release 0.5.0`"),

        // A member that was killed during its readmission
        ("no data", "existing, manage", "running, added as learner", "Join"),
        ("no data, `kvactors-rejoining`", "existing, manage", "running, added as learner", "Rejoin"),
        ("no data, `kvactors-rejoining`", "manage", "running, added as learner", "Rejoin"),
        ("no data", "existing, manage, restore", "restored, added as learner", "Join"),
        ("no data, `kvactors-rejoining`", "existing, manage, restore", "restored, added as learner", "Rejoin"),
        ("no data, `kvactors-rejoining`", "existing, manage, restore", "running, added as learner", "Rejoin"),
        ("no data, `kvactors-rejoining`", "manage, restore", "restored, added as learner", "Rejoin"),
        ("no data, `kvactors-rejoining`", "existing, manage", "running, added", "Join"),
    ];

    public static TheoryData<string, string, string, string> Table => new(_table);

    [Theory]
    [MemberData(nameof(Table))]
    public void A_start_is_decided_as_the_table_says(string disk, string flags, string cluster, string decision)
    {
        var plan = new StartScenario(disk, flags, cluster).Decide();

        if (decision.Split('`') is ["Refuse: ", var quote, ""])
        {
            Assert.Contains(quote, Assert.IsType<StartPlan.Refuse>(plan).Reason, StringComparison.Ordinal);
        }
        else
        {
            Assert.Equal(decision, Describe(plan));
        }
    }

    [Fact]
    public void The_manual_shows_the_same_table()
    {
        var page = File.ReadAllText(Path.Combine(KvServer.Repository(), "docs", "internals", "start-up.md"));
        var rows = page.Split("\n\n").Where(static block => block.StartsWith(Header, StringComparison.Ordinal))
            .SelectMany(static table => table.TrimEnd().Split('\n').Skip(2));

        Assert.Equal(_table.Select(static row => $"| {row.Disk} | {row.Flags} | {row.Cluster} | {row.Decision} |"), rows);
    }

    /// <summary>Steps write and wait: a refused directory must stay unchanged, and a member with data must not wait for the others.</summary>
    [Theory]
    [InlineData("own data, `kvactors-split`", "manage", "LockDirectory")]
    [InlineData("another member's data", "manage", "LockDirectory ReadIdentity")]
    [InlineData("own data, `kvactors-unusable`", "manage", "LockDirectory ReadIdentity")]
    [InlineData("another cluster's data", "manage", "LockDirectory ReadIdentity AskClusterId")]
    [InlineData("own data", "manage, restore", "LockDirectory ReadIdentity OpenLog")]
    [InlineData("no data", "existing", "LockDirectory ReadIdentity OpenLog BeginWithoutData AskToJoin")]
    [InlineData("no data", "restore", "LockDirectory ReadIdentity OpenLog BeginWithoutData FindEarlierBackups ReadBackup WaitForOtherMembers")]
    [InlineData("no data, unreadable backups", "restore", "LockDirectory ReadIdentity OpenLog BeginWithoutData FindEarlierBackups")]
    public void A_start_gathers_only_the_facts_that_it_needs(string disk, string flags, string steps)
    {
        var scenario = new StartScenario(disk, flags, "running");
        scenario.Decide();

        Assert.Equal(steps, string.Join(' ', scenario.Steps));
    }

    [Fact]
    public void No_combination_creates_a_cluster_over_data_or_beside_a_running_cluster()
    {
        var flagSets = _table.Select(static row => row.Flags).Distinct().ToList();
        var clusters = _table.Select(static row => row.Cluster).Distinct().ToList();

        // With an empty log, a damaged identity is no data: a forced start then begins like a first start.
        foreach (var disk in _table.Select(static row => row.Disk).Distinct().Where(static disk => disk != "damaged identity"))
        {
            foreach (var (flags, cluster) in flagSets.SelectMany(flags => clusters.Select(cluster => (flags, cluster))))
            {
                var plan = new StartScenario(disk, flags, cluster).Decide();
                var isRunning = cluster.StartsWith("running", StringComparison.Ordinal) || cluster.StartsWith("restored", StringComparison.Ordinal);
                var createsCluster = plan is StartPlan.Restore or StartPlan.Bootstrap { Identity.Lineage.IsPending: true };
                Assert.False(createsCluster && (isRunning || !disk.StartsWith("no data", StringComparison.Ordinal)), $"{disk} | {flags} | {cluster}");
            }
        }
    }

    private static string Describe(StartPlan plan) => plan switch
    {
        StartPlan.Resume { ForcesNewCluster: true } => "Resume as a cluster of one",
        StartPlan.Bootstrap { Doubt: null } => "Bootstrap alone",
        StartPlan.Bootstrap { Doubt: IncarnationRecord.LateStart } => "Bootstrap late",
        StartPlan.Rejoin { Old.MayBeLastCopy: true } => "Rejoin, and set the data aside",
        StartPlan.Rejoin { Old.MayBeLastCopy: false } => "Rejoin, and give up the data",
        StartPlan.Refuse refuse => $"Refuse: {refuse.Reason}",
        _ => plan.GetType().Name,
    };
}
