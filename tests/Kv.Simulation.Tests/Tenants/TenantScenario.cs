using Google.Protobuf;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Definitions;
using Kv.Actors.Tenants.Records;
using Kv.Simulation.Clients;
using Kv.Simulation.Consul;

namespace Kv.Simulation.Tenants;

/// <summary>One tenant floods its quota and compacts at every chance, while another writes slowly and relies on its history.</summary>
internal sealed class TenantScenario(ConsulWorld cluster)
{
    private const int Quota = 60_000, ValueBytes = 4000, Flooders = 4;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3), _patience = TimeSpan.FromSeconds(90);

    private readonly List<KvError> _floodResults = [];
    private long _quietClaim;
    private bool _isOver;

    private IEnumerable<KvNode> Nodes => cluster.World.Machines.Select(static machine => machine.Process?.Node).OfType<KvNode>();

    /// <summary>Runs the scenario under faults, and returns the answers that the flooding tenant got.</summary>
    /// <param name="compactor">The user of the flooding tenant's compactions. One outside the tenant is a planted fault.</param>
    public List<KvError> Run(string compactor = "busy")
    {
        Wait("the tenants are added", AddAsync("busy", Quota));
        Wait("the tenants are added", AddAsync("quiet", 10 * Quota));
        cluster.Expect("all members know them", _patience, () => Nodes.All(static node => node.PublishedState.Current.Tenants.All.Length == 2));

        var clients = Task.WhenAll(Enumerable.Range(0, Flooders).Select(_ => FloodAsync(compactor)).Append(WriteQuietlyAsync()));
        cluster.InjectFaults(TimeSpan.FromSeconds(25));
        _isOver = true;
        Wait("the clients end", clients);

        cluster.Expect("all members have the same tenants", _patience, () => Nodes.Select(Describe).Distinct().Count() == 1);
        cluster.Expect("the counted space equals a recount", _patience, () => Nodes.All(IsCountedRight));
        cluster.Expect("all turns have ended", _patience, () => Nodes.All(static node => node.Tenants.Scheduler.IsIdle));
        return _floodResults;
    }

    private static string Describe(KvNode node)
    {
        var root = node.PublishedState.Current;
        return $"{root.Tenants.ToJson()} {string.Join(' ', root.Tenants.All.Select(root.TenantSpace.BytesOf))}";
    }

    private static bool IsCountedRight(KvNode node)
    {
        var root = node.PublishedState.Current;
        return root.Tenants.All.Sum(root.TenantSpace.BytesOf) == root.Kv.Stats.RecordBytes + (root.Leases.Count * TenantSpace.LeaseBytes);
    }

    private static InternalRaftRequest Put(string key, int bytes) =>
        new() { Put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[bytes]) } };

    private static InternalRaftRequest Compact(long revision) => new() { Compaction = new CompactionRequest { Revision = revision } };

    private void Wait(string description, Task task) => cluster.Expect(description, _patience, () => task.IsCompletedSuccessfully);

    private async Task AddAsync(string name, long quota)
    {
        var client = cluster.NewClient();
        var edit = new TenantEdit(TenantEdit.Add, name, [$"{name}/"], Users: [name], QuotaBytes: quota);
        Reply<Outcome<EditResult>> added;
        do
        {
            await ProposeAsync(client, "", new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = name } });
            added = await client.Call(client.AnyMember(), node => node.Tenants.Editor.EditAsync(edit, "", CancellationToken.None), _timeout);
        }
        while (added.Value.Value is not { Problem: null });
    }

    private async Task FloodAsync(string compactor)
    {
        var client = cluster.NewClient();
        while (!_isOver)
        {
            var put = await ProposeAsync(client, "busy", Put("busy/key", ValueBytes));
            _floodResults.Add(put.Error);
            if (put.Value is PutResponse { Header.Revision: var revision })
            {
                await ProposeAsync(client, compactor, Compact(revision));
                await ProposeAsync(client, "busy", new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = revision, TTL = 3 } });
            }

            await client.Sleep(TimeSpan.FromMilliseconds(100));
        }
    }

    private async Task WriteQuietlyAsync()
    {
        var client = cluster.NewClient();
        while (!_isOver)
        {
            var put = await ProposeAsync(client, "quiet", Put("quiet/key", 10));
            if (put.Error is KvError.NoSpace or KvError.TenantHistoryClaimed)
            {
                cluster.Report("the quiet tenant was refused");
            }

            if (put.Value is PutResponse written && client.Random.NextBool(0.1))
            {
                _quietClaim = written.Header.Revision;
                await ProposeAsync(client, "quiet", Compact(_quietClaim));
            }

            await client.Sleep(TimeSpan.FromMilliseconds(300));
        }
    }

    private async Task<Outcome<object>> ProposeAsync(SimCaller client, string user, InternalRaftRequest request)
    {
        var reply = await client.Call(client.AnyMember(), CallAsync, _timeout);
        return reply.Answered ? reply.Value : KvError.Timeout;

        Task<Outcome<object>> CallAsync(KvNode node)
        {
            var root = node.PublishedState.Current;
            if (root.Kv.CompactRevision > _quietClaim)
            {
                cluster.Report($"revision {root.Kv.CompactRevision} is compacted, but the quiet tenant claims {_quietClaim}");
            }

            // Without auth, a member that replays its log would take any user's compaction for root's.
            var knowsUser = user.Length == 0 || root.Tenants.All.Length == 2;
            return knowsUser ? node.ProposeAsync<object>(request, new AuthCaller(user, 0)) : Task.FromResult<Outcome<object>>(KvError.Stopped);
        }
    }
}
