using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Definitions;
using Kv.Simulation.Clients;
using Kv.Simulation.Consul;
using Kv.Simulation.Machines;
using Kv.Simulation.Sites;

namespace Kv.Simulation.Retention;

/// <summary>Voters and replicas have different retentions, while a tenant writes and compacts through all of them.</summary>
/// <remarks>Each compaction must keep the retention of a member that led in a term in which it can have been proposed.</remarks>
internal sealed class RetentionScenario
{
    private const string Tenant = "team";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3), _patience = TimeSpan.FromSeconds(90);

    /// <summary>Without a setting, the tenant makes the retention <c>auto</c>.</summary>
    private static readonly (string Setting, TimeSpan Period)[] _ofVoters =
        [("3s", TimeSpan.FromSeconds(3)), ("0", TimeSpan.MaxValue), ("10s", TimeSpan.FromSeconds(10)), ("", TimeSpan.FromHours(24))];

    private readonly ConsulWorld _cluster;
    private readonly Dictionary<ulong, int> _leaders = [];     // the machine, by term
    private readonly List<(long Revision, TimeSpan At)> _revisions = [];
    private (ulong Index, ulong Term, long Compacted) _newest;
    private int _compactions;
    private bool _isOver;

    public RetentionScenario(ConsulWorld cluster)
    {
        _cluster = cluster;
        cluster.World.AfterTurn += Observe;
    }

    /// <summary>Three voters and two replicas, under crashes, partitions and pauses.</summary>
    public static SimPlan Plan { get; } = SimPlan.Cluster with
    {
        Faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Sites,
        Plant = static world => world.HoconOfMachine = machine => HoconOf(world.Setup, machine),
    };

    /// <summary>Runs the scenario, and returns the number of compactions.</summary>
    /// <param name="compactor">The user who compacts. One outside the tenant is a planted fault.</param>
    public int Run(string compactor = Tenant)
    {
        new SiteScenario(_cluster.World).AddReplicas();
        Wait("the tenant is added", AddTenantAsync());
        var writer = WriteAsync(compactor);
        _cluster.InjectFaults(TimeSpan.FromSeconds(40));
        _isOver = true;
        Wait("the client ends", writer);
        return _compactions;
    }

    private static (string Setting, TimeSpan Period) OfVoter(SimSetup setup, int machine) => _ofVoters[(setup.Seed + (ulong)machine) % 4];

    private static string HoconOf(SimSetup setup, int machine) => setup.IsReplica(machine)
        ? $"kv {{ compaction.auto-retention = \"{(machine % 2 == 0 ? "1s" : "auto")}\", store.quota-bytes = 100000 }}"
        : $"kv.compaction.auto-retention = \"{OfVoter(setup, machine).Setting}\"";

    private void Wait(string description, Task task) => _cluster.Expect(description, _patience, () => task.IsCompletedSuccessfully);

    private void Observe(SimProcess process)
    {
        if (process.Node is not { } node)
        {
            return;
        }

        if (node.Status.Raft is { IsLeader: true } raft)
        {
            _leaders[raft.Term] = process.Machine.Number;
        }

        var root = node.PublishedState.Current;
        if (root.AppliedIndex <= _newest.Index)
        {
            return;
        }

        _revisions.Add((root.Kv.CurrentRevision, _cluster.Now));
        if (root.Kv.CompactRevision > Math.Max(0, _newest.Compacted))
        {
            Check(root.Kv.CompactRevision, _newest.Term, root.AppliedTerm);
        }

        _newest = (root.AppliedIndex, root.AppliedTerm, root.Kv.CompactRevision);
    }

    private void Check(long compacted, ulong firstTerm, ulong lastTerm)
    {
        _compactions++;
        var kept = _cluster.Now - _revisions.Find(seen => seen.Revision >= compacted).At;
        var leaders = _leaders.Where(leader => leader.Key >= firstTerm && leader.Key <= lastTerm).Select(static leader => leader.Value).ToList();
        if (!leaders.Exists(machine => OfVoter(_cluster.World.Setup, machine).Period <= kept))
        {
            _cluster.Report($"only {kept} of history is left at revision {compacted}, which breaks the retention of n{string.Join(" and n", leaders)}");
        }
    }

    private async Task AddTenantAsync()
    {
        var client = _cluster.NewClient();
        var edit = new TenantEdit(TenantEdit.Add, Tenant, [$"{Tenant}/"], Users: [Tenant]);
        var user = new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = Tenant } };
        Reply<Outcome<EditResult>> added;
        do
        {
            await ProposeAsync(client, "", user.Clone());
            added = await client.Call(client.AnyMember(), node => node.Tenants.Editor.EditAsync(edit, "", CancellationToken.None), _timeout);
        }
        while (added.Value.Value is not { Problem: null });
    }

    private async Task WriteAsync(string compactor)
    {
        var client = _cluster.NewClient();
        while (!_isOver)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{Tenant}/key"), Value = ByteString.CopyFrom(new byte[2000]) };
            if ((await ProposeAsync(client, Tenant, new InternalRaftRequest { Put = put })).Value is PutResponse { Header.Revision: var revision })
            {
                await ProposeAsync(client, compactor, new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision } });
            }

            await client.Sleep(TimeSpan.FromMilliseconds(100));
        }
    }

    private static async Task<Outcome<object>> ProposeAsync(SimCaller client, string user, InternalRaftRequest request)
    {
        var reply = await client.Call(client.AnyMember(), CallAsync, _timeout);
        return reply.Answered ? reply.Value : KvError.Timeout;

        // Without auth, a member that replays its log would take any user's compaction for root's.
        Task<Outcome<object>> CallAsync(KvNode node) => user.Length == 0 || !node.PublishedState.Current.Tenants.IsEmpty
            ? node.ProposeAsync<object>(request, new AuthCaller(user, 0))
            : Task.FromResult<Outcome<object>>(KvError.Stopped);
    }
}
