using Kv.Chaos.Clients;
using Kv.Chaos.Servers;

namespace Kv.Chaos.Faults;

/// <summary>
/// Updates the members in turn with the leader last, as the manual advises. Before the leader is updated, while rollback is still supported, another
/// member is rolled back once.
/// </summary>
/// <param name="cluster">Runs the old build.</param>
/// <param name="from">Its Kv.Gateway.dll.</param>
/// <param name="to">The new one's.</param>
/// <param name="log">What was done and when.</param>
internal sealed class RollingUpdate(ChaosCluster cluster, string from, string to, Action<string> log) : IDisturbance
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<string, int> _done = new(StringComparer.Ordinal);
    private readonly List<string> _complaints = [];

    /// <inheritdoc/>
    public IReadOnlyDictionary<string, int> Done => _done;

    /// <inheritdoc/>
    public IReadOnlyList<string> Complaints => _complaints;

    /// <inheritdoc/>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var leader = await MemberStatus.LeaderAsync(cluster.Members);
        MemberProcess[] order = [.. cluster.Members.OrderBy(member => member == leader)];
        foreach (var (member, build) in ((MemberProcess, string)[])[(order[0], to), (order[1], to), (order[1], from), (order[1], to), (order[2], to)])
        {
            if (cancellation.IsCancellationRequested)
            {
                _complaints.Add("the round was over before all members were updated");
                return;
            }

            await ChangeAsync(member, build);
        }
    }

    private async Task ChangeAsync(MemberProcess member, string build)
    {
        var step = build == to ? "update" : "go back";
        log($"{step} ({member.Name})");
        if (!await member.StopAsync(s_patience))
        {
            _complaints.Add($"{member.Name} did not end within {s_patience.TotalSeconds}s of SIGTERM");
        }

        member.UseBuild(build);
        await member.StartAsync();
        if (!await MemberStatus.HasCaughtUpAsync(cluster, member, s_patience))
        {
            _complaints.Add($"{member.Name} has not caught up within {s_patience.TotalSeconds}s of its start with {build}\n{member.LogTail(15)}");
        }

        _done[step] = _done.GetValueOrDefault(step) + 1;
    }
}
