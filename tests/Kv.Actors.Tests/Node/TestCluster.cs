using System.Collections.Concurrent;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Runs whole nodes in this process, over a simulated network or over loopback.</summary>
/// <remarks>A late thread causes no election: see <see cref="TickGate"/>. Requests and leases still time out in real time.</remarks>
internal sealed class TestCluster : IAsyncDisposable
{
    /// <summary>A setting for a single member. At its start it waits 10 s instead of 300 ms for the others, and its requests time out after 25 s.</summary>
    public const string PatientMember = "kv.raft.election-timeout = 10s";

    public static readonly TimeSpan Patience = PatientTestKit.Patience;

    /// <summary>No test here loses power, and a real sync can take long on a busy machine.</summary>
    private static readonly HostServices _host = HostServices.Real with { Disk = new UnsyncedDisk(HostServices.Real.Disk) };

    private readonly string _root = Directory.CreateTempSubdirectory("kv-cluster-").FullName;
    private readonly bool _remote;
    private readonly string _hocon;
    private readonly TickGate _ticks;
    private readonly Dictionary<string, string> _urls = [];
    private readonly Dictionary<string, KvNode> _nodes = [];

    /// <summary>Creates a cluster that is not bootstrapped yet.</summary>
    /// <param name="remote">Over loopback ports, rather than over <see cref="Network"/>.</param>
    /// <param name="hocon">Over everything.</param>
    public TestCluster(bool remote = false, string hocon = "")
    {
        _remote = remote;
        _hocon = hocon;
        _ticks = new TickGate(
            isCut: (from, to) => Network.IsCut(Url(from), Url(to)),
            hasHungDisk: name => Disks.GetValueOrDefault(name) is SimDisk { Answers: false });
    }

    public FakeNetwork Network { get; } = new();

    /// <summary>Replacement disks by member name. They must be set before the members start.</summary>
    public Dictionary<string, IDisk> Disks { get; } = [];

    /// <summary>The memory of members that do not have the process's, by name. It must be set before they start.</summary>
    public Dictionary<string, MemoryBudget> Budgets { get; } = [];

    /// <summary>The objects at <see cref="MemoryObjectStore.Url"/>.</summary>
    public ConcurrentDictionary<string, byte[]> Bucket { get; init; } = new();

    /// <summary>The members' clients of a bucket. A replacement must be set before its member starts.</summary>
    public ConcurrentDictionary<string, MemoryObjectStore> Stores { get; } = new();

    public IReadOnlyDictionary<string, KvNode> Nodes => _nodes;

    /// <summary>The answer of Kubernetes, for members whose number it decides.</summary>
    public Func<string, CancellationToken, Task<WantedMembers>>? ReadStatefulSet { get; init; }

    public KvNode this[string name] => _nodes[name];

    /// <summary>Returns a member's client of <see cref="Bucket"/>.</summary>
    public MemoryObjectStore StoreOf(string name) => Stores.GetOrAdd(name, _ => new MemoryObjectStore(Bucket));

    public string Url(string name)
    {
        lock (_urls)
        {
            if (!_urls.TryGetValue(name, out var url))
            {
                _urls[name] = url = $"http://127.0.0.1:{(_remote ? FreePorts.Next() : 1000 + _urls.Count)}";
            }

            return url;
        }
    }

    /// <summary>Bootstraps a cluster of these members and waits until each knows that all are published.</summary>
    public static async Task<TestCluster> BootstrapAsync(bool remote = false, string hocon = "", params string[] names)
    {
        var cluster = new TestCluster(remote, hocon);
        try
        {
            await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names)));
            await cluster.CaughtUpAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a member and waits until it is published.</summary>
    public async Task<KvNode> StartAsync(string name, IReadOnlyList<string>? members = null, string state = "new", bool publish = true, string more = "")
    {
        var hocon = HoconOf(name, members, state, more);
        var environment = _remote
            ? _host with { Network = static settings => new TcpPeerNetwork(settings.ListenPeerUrls) }
            : _host with
            {
                Transport = Network.From(Url(name)),
                Disk = Disks.GetValueOrDefault(name, _host.Disk),
                Memory = Budgets.GetValueOrDefault(name, _host.Memory),
                ReadStatefulSet = ReadStatefulSet,
                OpenObjectStore = _ => StoreOf(name),
            };
        var node = await KvNode.StartAsync(hocon, new NodeMetrics(new MetricsRegistry()), environment with { Inspect = core => _ticks.Attach(name, core) });
        lock (_urls)
        {
            _nodes[name] = node;
        }

        if (publish)
        {
            Assert.Equal(KvError.None, await node.PublishAsync().WaitAsync(Patience));
        }

        return node;
    }

    /// <summary>The settings of a member, highest priority first.</summary>
    public IReadOnlyList<string> HoconOf(string name, IReadOnlyList<string>? members = null, string state = "new", string more = "")
    {
        string url, initial;
        lock (_urls)
        {
            url = Url(name);
            initial = string.Join(", ", (members ?? []).Select(member => $"\"{member}={Url(member)}\""));
        }

        // Members close their sockets to a silent member. If it was only late, it would take that for the end of their processes.
        var socketPatience = _remote ? "peer.unreachable-after = 2m" : "";
        var hocon = $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            kv {
              name = {{name}}
              data-dir = {{HoconText.Quote($"{_root}/{name}")}}
              peer { listen-urls = [{{(_remote ? $"\"{url}\"" : "")}}], advertise-urls = ["{{url}}"] }
              cluster { initial-members = [{{initial}}], initial-state = {{state}} }
              raft { heartbeat-interval = {{TickGate.Interval.TotalMilliseconds}}ms, election-timeout = 300ms, slow-leader-timeout = 0s }
              {{socketPatience}}
              persistence.journal { segment-bytes = 64 KiB, first-segment-bytes = 64 KiB }
            }
            """;
        return [more, _hocon, hocon];
    }

    /// <summary>The data directory of a member, or another folder that is deleted with the cluster.</summary>
    public string PathOf(string name) => $"{_root}/{name}";

    /// <summary>Stops a member gracefully.</summary>
    public async Task StopAsync(string name)
    {
        var node = _nodes[name];
        _nodes.Remove(name);
        await node.DisposeAsync();
        Network.Detach(Url(name));
    }

    /// <summary>Removes the data of a stopped member.</summary>
    public void LoseData(string name) => Directory.Delete($"{_root}/{name}", recursive: true);

    /// <summary>Gives a member the data of another member; both are stopped.</summary>
    public void MoveData(string from, string to) => Directory.Move($"{_root}/{from}", $"{_root}/{to}");

    /// <summary>Overwrites part of a stopped member's log.</summary>
    public void Damage(string name)
    {
        using var log = File.OpenWrite(Directory.GetFiles($"{_root}/{name}/member/wal", "*.kvwal").Order(StringComparer.Ordinal).First());
        log.Write(new byte[4096]);
    }

    /// <summary>Cuts a member off from the others.</summary>
    public void Isolate(string name, bool cut = true) => Network.Isolate(Url(name), _urls.Values.Where(url => url != Url(name)).ToList(), cut);

    /// <summary>Waits until all of these follow one leader among them.</summary>
    public async Task<string> LeaderAsync(params string[] among)
    {
        var names = among.Length > 0 ? among : [.. _nodes.Keys];
        string? leader = null;
        await Eventually.HoldsAsync(() =>
        {
            var ids = names.Select(name => _nodes[name].Status.Raft.Leader).Distinct().ToList();
            leader = ids is [not 0] ? names.FirstOrDefault(name => _nodes[name].Status.Self.Value == ids[0]) : null;
            return leader is not null && _nodes[leader].Status.Raft.IsLeader;
        });
        return leader!;
    }

    public string Follower(string leader) => _nodes.Keys.Order(StringComparer.Ordinal).First(name => name != leader);

    public async Task<long> PutAsync(string on, string key, string value)
    {
        while (true)
        {
            var put = await _nodes[on].ProposeAsync<PutResponse>(Put(key, value)).WaitAsync(Patience);
            // A put may time out after a fault or on a busy machine. Its outcome is then unknown, so it is repeated.
            if (put.Error is not (KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost))
            {
                Assert.Equal(KvError.None, put.Error);
                return put.Value!.Header.Revision;
            }
        }
    }

    /// <summary>Changes the membership through a member, and returns the new number of members.</summary>
    public async Task<int> ChangeAsync(string on, ConfChange change)
    {
        for (var again = false; ; again = true)
        {
            var changed = await _nodes[on].ProposeConfChangeAsync(change).WaitAsync(Patience);
            if (changed.Error is KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost)
            {
                continue;                                      // see PutAsync
            }

            if (again && changed.Error is (KvError.MemberExist or KvError.MemberNotFound))
            {
                return _nodes[on].PublishedState.Current.Members.Count; // the previous attempt succeeded after all
            }

            Assert.Equal(KvError.None, changed.Error);
            return changed.Value!.Count;
        }
    }

    public async Task<string?> GetAsync(string on, string key)
    {
        while (true)
        {
            var root = await _nodes[on].Reads.LinearizableAsync(CancellationToken.None).AsTask().WaitAsync(Patience);
            if (root.Error is not (KvError.LeaderChanged or KvError.Timeout))      // clients retry this error themselves
            {
                Assert.Equal(KvError.None, root.Error);
                return Value(root.Value!, key);
            }
        }
    }

    /// <summary>Waits until every member has applied what any member has applied so far.</summary>
    public Task CaughtUpAsync()
    {
        var index = _nodes.Values.Max(static node => node.Status.AppliedIndex);
        return Eventually.HoldsAsync(() => _nodes.Values.All(node => node.Status.AppliedIndex >= index));
    }

    /// <summary>Waits until these members have applied the same index, and checks that their states are equal.</summary>
    public async Task ConvergedAsync()
    {
        await Eventually.HoldsAsync(() => _nodes.Values.Select(static node => node.Status.AppliedIndex).Distinct().Count() == 1);
        var states = _nodes.Values.Select(static node => node.PublishedState.Current).Select(static root =>
            (root.Kv.CurrentRevision, string.Join(',', root.Kv.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray().Select(static kv =>
                $"{Convert.ToHexString(kv.Key)}={Convert.ToHexString(kv.ReadValue().Span)}@{kv.Revision}")))).Distinct().ToList();
        Assert.Single(states);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _nodes.Keys.ToArray())
        {
            await StopAsync(name);
        }

        Directory.Delete(_root, recursive: true);
    }
}
