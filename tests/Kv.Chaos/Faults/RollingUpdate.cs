using Kv.Chaos.Clients;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Chaos.Faults;

/// <summary>
/// Updates the members in turn with the leader last, as the manual advises. Before the leader is updated, while rollback is still supported, another
/// member is rolled back once.
/// </summary>
/// <remarks>
/// Three steps require a snapshot: from the old build to the new one, from the new build to the old one, and from the new build to itself after the
/// update. The directories must keep their format until the last member is updated, and then migrate.
/// </remarks>
/// <param name="cluster">Runs the old build.</param>
/// <param name="from">Its Kv.Gateway.dll.</param>
/// <param name="to">The new one's.</param>
/// <param name="log">What was done and when.</param>
internal sealed class RollingUpdate(ChaosCluster cluster, string from, string to, Action<string> log) : IDisturbance
{
    private const int MissedRevisions = 40;
    private static readonly TimeSpan s_stopLimit = TimeSpan.FromSeconds(30);

    /// <summary>A release is built without native code. On a busy machine its start alone can take half a minute.</summary>
    private static readonly TimeSpan s_patience = Eventually.Limit;

    private readonly SortedDictionary<string, int> _done = new(StringComparer.Ordinal);
    private readonly List<string> _complaints = [];

    /// <summary>The members' flags: frequent checkpoints, and few entries for a member that was down.</summary>
    public static string[] Flags => ["--snapshot-count=20", "--snapshot-catchup-entries=5"];

    /// <inheritdoc/>
    public IReadOnlyDictionary<string, int> Done => _done;

    /// <inheritdoc/>
    public IReadOnlyList<string> Complaints => _complaints;

    /// <inheritdoc/>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var leader = await MemberStatus.LeaderAsync(cluster.Members);
        KvServer[] order = [.. cluster.Members.OrderBy(member => member == leader)];
        var files = order.Select(static member => new DataFiles(member.DataDir)).ToArray();

        // A new directory has format 1 in every release, until its first checkpoint.
        await Eventually.HoldsAsync(() => files.All(static each => each.HasMigrated || each.Find("*.db").Length > 0));
        var format = files[0].Format;
        (string Step, int Member, string Build, bool NeedsSnapshot)[] reversible =
            [("update", 0, to, true), ("update", 1, to, false), ("go back", 1, from, false), ("update", 1, to, false), ("restart", 2, from, true)];
        foreach (var (step, member, build, needsSnapshot) in reversible)
        {
            await ChangeAsync(step, order[member], build, needsSnapshot, cancellation);
            if (files.Any(each => each.Format != format))
            {
                _complaints.Add($"a member has left the format \"{format}\" before all members were updated");
            }
        }

        await ChangeAsync("update", order[2], to, needsSnapshot: false, cancellation);
        foreach (var (member, directory) in order.Zip(files))
        {
            if (!await directory.WaitAsync(static each => each.HasMigrated && each.Find("*.db").Length == 0))
            {
                _complaints.Add($"{member.Name} has not migrated its checkpoints\n{member.LogTail(15)}");
            }
        }

        await ChangeAsync("restart", await MemberStatus.LeaderAsync(cluster.Members) ?? order[0], to, needsSnapshot: true, cancellation);
    }

    private static int AppliedSnapshots(KvServer member) => member.LogTail(int.MaxValue).AsSpan().Count("applied snapshot");

    private static async Task<long> RevisionAsync(IEnumerable<KvServer> members) =>
        (await MemberStatus.AskAllAsync(members)).Select(static status => status.Revision).DefaultIfEmpty().Max();

    private static Task<bool> ReachAsync(IReadOnlyList<KvServer> members, long revision) =>
        Eventually.HoldsWithinAsync(s_patience, async () => await RevisionAsync(members) >= revision);

    /// <summary>Repeats a step that needs a snapshot until it gets one. A leader that has just sent a snapshot keeps its log for a while.</summary>
    private async Task ChangeAsync(string step, KvServer member, string build, bool needsSnapshot, CancellationToken cancellation)
    {
        var snapshots = AppliedSnapshots(member);
        do
        {
            if (cancellation.IsCancellationRequested)
            {
                _complaints.Add($"the round was over before this step was complete: {step} ({member.Name})");
                return;
            }

            log($"{step} ({member.Name})");
            await RestartAsync(member, build, needsSnapshot ? MissedRevisions : 0);
        }
        while (needsSnapshot && AppliedSnapshots(member) == snapshots);
        _done[step] = _done.GetValueOrDefault(step) + 1;
    }

    private async Task RestartAsync(KvServer member, string build, int missedRevisions)
    {
        if (!await member.StopAsync(s_stopLimit))
        {
            _complaints.Add($"{member.Name} did not end within {s_stopLimit.TotalSeconds}s of SIGTERM");
        }

        var revision = await RevisionAsync(cluster.Members) + missedRevisions;
        if (!await ReachAsync(cluster.Members, revision))
        {
            _complaints.Add($"the others have not reached revision {revision} within {s_patience.TotalSeconds}s without {member.Name}");
        }

        member.Build = build;
        member.EnsureStarted();
        if (!await MemberStatus.HasCaughtUpAsync(cluster, member, s_patience) || !await ReachAsync([member], revision))
        {
            _complaints.Add($"{member.Name} has not caught up within {s_patience.TotalSeconds}s of its start with {build}\n{member.LogTail(15)}");
        }
    }
}
