using Google.Protobuf;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.V3Electionpb;
using Kv.Chaos.Pressure;
using Kv.Chaos.Pressure.Amplifiers;
using Kv.Chaos.Pressure.Shapes;
using Kv.Chaos.Pressure.Store;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Runs a few seeds of the pressure mode, and loads that have ended members of earlier releases.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class PressureTests(ITestOutputHelper output)
{
    private const int Roles = 100;

    private static readonly Machine _one = new(Members: 1, Mebibytes: 256, Processors: 2, HasTls: false, Disruption.None);
    private static readonly Machine _three = _one with { Members = 3 };

    public static TheoryData<int> Seeds => [14, 110, 216, 411, 7009, 7011, 7031, 8021];

    [Theory]
    [MemberData(nameof(Seeds))]
    public Task A_generated_load_ends_no_member(int seed) => RunAsync(PressurePlan.Draw(seed));

    [Fact]
    public void A_proclaimed_value_is_made_for_the_key_of_its_leader()
    {
        var templates = Enumerable.Range(1, 200).Select(static seed => new MessageTemplate(new Random(seed), StoreOf(fill: 0.1)));
        var requests = templates.Select(static template => (ProclaimRequest)template.Draw(ProclaimRequest.Descriptor, room: 100_000).Next(Call.Sample()));
        var stored = requests.Where(static request => request is { Leader: not null, Value.IsEmpty: false }).ToList();

        Assert.NotEmpty(stored);
        Assert.All(stored, static request => Assert.True(TestValues.Matches(request.Leader.Key.Span, request.Value.Span)));
    }

    [Fact]
    public Task Writes_that_wait_for_stalled_disks_leave_room_to_delete_all_keys()
    {
        var creations = Calls(new Crowd(12, 250, Manner.Polite), "Txn", static call => TransactionOf(puts: 90, valueBytes: 16, call));
        return RunAsync(_three with { Disruption = Disruption.StalledDisks }, StoreOf(fill: 0.95), creations);
    }

    [Fact]
    public Task Lists_on_many_processors_wait_for_memory() =>
        RunAsync(_one with { Processors = 96 }, StoreOf(fill: 0.75), Lists(new Crowd(96, 1, Manner.Polite), new RangeRequest { KeysOnly = true }));

    [Fact]
    public Task Sorts_by_value_wait_for_memory_beside_readers_of_large_values()
    {
        var smallest = new RangeRequest { Limit = 1, SortTarget = RangeRequest.Types.SortTarget.Value, SortOrder = RangeRequest.Types.SortOrder.Ascend };
        var sorts = Lists(new Crowd(9, 1, Manner.Polite), smallest);
        var reads = Calls(new Crowd(12, 1, Manner.Polite), "Range", static call => new RangeRequest { Key = Keys.Large(call.NextNumber()).ToBytes() });
        return RunAsync(_one with { Processors = 32, HasTls = true }, StoreOf(fill: 0.75), sorts, reads);
    }

    [Fact]
    public Task Idle_ZooKeeper_sessions_with_client_certificates_are_refused_before_the_kernel_kills_the_member()
    {
        var read = new Source<Request>("exists", static _ => new Request(Opcode.Exists, "/", false));
        var sessions = new ZooKeeperShape(new Crowd(6000, 1, Manner.Idle), read, dataBytes: 16);
        return RunAsync(_one with { HasTls = true, HasClientCertificates = true }, StoreOf(fill: 0.1), sessions);
    }

    [Fact]
    public Task Followers_wait_for_a_slow_leader()
    {
        var sample = Call.Sample();
        var prepared = Enumerable.Range(0, 1000).Select(_ => TransactionOf(puts: 128, valueBytes: 16, sample)).ToList();
        var overwrites = Calls(new Crowd(6, 250, Manner.Polite), "Txn", call => prepared[(int)(call.Write * 7919 % prepared.Count)]);
        return RunAsync(_three with { Disruption = Disruption.ThrottledLeader }, StoreOf(fill: 0.02), overwrites);
    }

    [Fact]
    public Task A_follower_with_many_deleted_keys_loads_a_snapshot()
    {
        var store = StoreOf(fill: 0.9);
        var puts = Calls(new Crowd(3, 4, Manner.Polite), "Put", static call => PutOf(Keys.Large(call.NextNumber()), valueBytes: 20_000, call));
        return RunAsync(_three with { Disruption = Disruption.PausedFollower }, store with { DeletedKeys = store.KeyCount }, puts);
    }

    [Fact]
    public Task Puts_that_keep_a_large_value_do_not_copy_it()
    {
        var puts = Calls(new Crowd(1, 1, Manner.Polite), "Put", static _ => new PutRequest { Key = Keys.Large(0).ToBytes(), IgnoreValue = true });
        return RunAsync(_one, StoreOf(fill: 0.02) with { LargeValueBytes = 100_000 }, puts);
    }

    [Fact]
    public Task Many_clients_list_the_keys_of_a_large_lease()
    {
        var lists = Calls(new Crowd(30, 1, Manner.Polite), "LeaseTimeToLive", static _ => new LeaseTimeToLiveRequest { ID = 1, Keys = true });
        return RunAsync(_three, StoreOf(fill: 0.3) with { KeyLength = 250, HasLeasedKeys = true }, lists);
    }

    [Fact]
    public Task Permissions_are_refused_before_they_fill_the_memory()
    {
        var one = new Crowd(1, 1, Manner.Polite);
        var added = 0;
        var roles = Calls(one, "RoleAdd", _ => new AuthRoleAddRequest { Name = $"r{Interlocked.Increment(ref added) % Roles}" });
        var grants = Calls(new Crowd(8, 1, Manner.Polite), "RoleGrantPermission", static call => new AuthRoleGrantPermissionRequest
        {
            Name = $"r{call.Write % Roles}",
            Perm = new Permission { Key = Keys.New(call.NextNumber(), length: 500_000).ToBytes() },
        });
        var reads = Calls(one, "RoleGet", static call => new AuthRoleGetRequest { Role = $"r{call.Write % Roles}" });
        var snapshots = Calls(new Crowd(3, 1, Manner.Polite), "Snapshot", static _ => new SnapshotRequest());
        return RunAsync(_one, StoreOf(fill: 0.5), roles, grants, reads, snapshots);
    }

    [Fact]
    public Task Many_clients_read_one_large_role()
    {
        var one = new Crowd(1, 1, Manner.Polite);
        var role = Calls(one, "RoleAdd", static _ => new AuthRoleAddRequest { Name = "large" });
        var grants = Calls(one, "RoleGrantPermission", static call => new AuthRoleGrantPermissionRequest
        {
            Name = "large",
            Perm = new Permission { Key = Keys.New(call.NextNumber(), length: 500_000).ToBytes() },
        });
        var reads = Calls(new Crowd(30, 1, Manner.Polite), "RoleGet", static _ => new AuthRoleGetRequest { Role = "large" });
        return RunAsync(_one, StoreOf(fill: 0.5), role, grants, reads);
    }

    [Fact]
    public Task Children_of_a_node_with_a_long_ACL_end_neither_a_member_nor_its_restart() =>
        RunAsync(new TreeAmplifier(TreeAmplifier.Change.Children, share: 1, depth: 300));

    [Fact]
    public Task A_session_with_nodes_under_many_long_ACLs_ends_in_bounded_memory() =>
        RunAsync(new TreeAmplifier(TreeAmplifier.Change.SessionEnd, share: 1, depth: 30));

    [Fact]
    public Task Users_that_share_a_large_role_end_neither_a_member_nor_its_restart() =>
        RunAsync(new AuthAmplifier(users: 3000, ranges: 1000, hasOwnRoles: true));

    private static StorePlan StoreOf(double fill)
    {
        const int BytesPerKey = 152;
        var keyBytes = Path.GetExtension(KvServer.Assembly()) == ".dll" ? _one.KeyBytes * 0.83 : _one.KeyBytes;        // the runtime's compiler takes the rest
        var keys = (int)(keyBytes * fill / BytesPerKey);
        return new StorePlan(fill, keys, KeyLength: 28, ValueBytes: 16, Versions: 1, DeletedKeys: 0, Leases: 1, HasLeasedKeys: false, 1_400_000);
    }

    private static PutRequest PutOf(string key, int valueBytes, Call call) =>
        new() { Key = key.ToBytes(), Value = ByteString.CopyFrom(TestValues.Create(key, valueBytes, call.Write)) };

    private static TxnRequest TransactionOf(int puts, int valueBytes, Call call)
    {
        var keys = Enumerable.Range(0, puts).Select(_ => Keys.New(call.NextNumber(), length: 28));
        return new TxnRequest { Success = { keys.Select(key => new RequestOp { RequestPut = PutOf(key, valueBytes, call) }) } };
    }

    private static EtcdShape Lists(Crowd crowd, RangeRequest options) =>
        Calls(crowd, "Range", _ => new RangeRequest(options) { Key = $"{Keys.Prefix}k".ToBytes(), RangeEnd = Keys.LargePrefix.ToBytes() });

    private static EtcdShape Calls(Crowd crowd, string method, Func<Call, IMessage> next) =>
        new(crowd, new EtcdShape.Calls(EtcdMethods.Find(method), new Source<IMessage>("", next), Count: 1, EtcdShape.Transport.Grpc));

    private Task RunAsync(Machine machine, StorePlan store, params Shape[] shapes) => RunAsync(new PressurePlan(Seed: 0, machine, store, shapes));

    private Task RunAsync(Amplifier amplifier) => RunAsync(new PressurePlan(Seed: 0, _one, StoreOf(fill: 0.02), Shapes: []) { Amplifier = amplifier });

    private async Task RunAsync(PressurePlan plan)
    {
        Prerequisites.Require("memory-limit", "slow-syncs");
        output.WriteLine($"{plan}");
        var violations = await PressureRun.RunAsync(plan, build: null, output.WriteLine);
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }
}
