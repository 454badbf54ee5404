using Kv.Actors.Admission;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Admission;

public sealed class AdmissionRulesTests
{
    /// <summary>
    /// Regression: "if no value is x, put" over a million values of 1 KiB kept every member from sending heartbeats for longer than an election
    /// timeout.
    /// </summary>
    [Theory]
    [InlineData(Compare.Types.CompareResult.NotEqual, 0, 256, true)]
    [InlineData(Compare.Types.CompareResult.NotEqual, 0, 257, false)]
    [InlineData(Compare.Types.CompareResult.NotEqual, 1, 257, true)]
    [InlineData(Compare.Types.CompareResult.Less, 1, 257, false)]
    public void A_transaction_whose_conditions_read_too_many_values_is_not_proposed(
        Compare.Types.CompareResult result, int longer, int mebibytes, bool isProposed)
    {
        const int MebiByte = 1024 * 1024;
        var machine = new StateMachine(new NodeId(1), 0);
        var value = new byte[MebiByte];
        var write = machine.Store.BeginTxn();
        for (var i = 0; i < mebibytes; i++)
        {
            write.Put([(byte)'k', (byte)(i / 256), (byte)i], value, LeaseId.None);
        }

        write.End();
        var rules = new AdmissionRules(KvSettings.Read(ReferenceConfig.Load()), new NodeId(1));
        var inner = new TxnRequest
        {
            Compare =
            {
                new Compare
                {
                    Key = Text("k"),
                    RangeEnd = Text("l"),
                    Target = Compare.Types.CompareTarget.Value,
                    Result = result,
                    Value = Google.Protobuf.ByteString.CopyFrom(new byte[MebiByte + longer]),
                },
            },
        };
        var request = new InternalRaftRequest
        {
            Txn = new TxnRequest { Success = { new RequestOp { RequestTxn = inner }, new RequestOp { RequestPut = new PutRequest { Key = Text("w") } } } },
        };
        Assert.Equal(isProposed ? null : KvError.TooManyOps, rules.CheckStore<TxnResponse>(machine.Publish(0, 0), request)?.Error);
    }

    [Theory]
    [InlineData(8, null)]
    [InlineData(100, KvError.NoSpace)]
    public void Nested_transactions_may_not_put_far_more_keys_than_fit(int transactions, KvError? expected)
    {
        var settings = Akka.Configuration.ConfigurationFactory.ParseString("kv.store.key-memory-bytes = 1MiB").WithFallback(ReferenceConfig.Load());
        var rules = new AdmissionRules(KvSettings.Read(settings), new NodeId(1));
        var inner = new TxnRequest { Success = { Enumerable.Range(0, 128).Select(static key => new RequestOp { RequestPut = Put($"{key}", "").Put }) } };
        var request = new InternalRaftRequest { Txn = new TxnRequest { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = inner }, transactions) } } };

        Assert.Equal(expected, rules.CheckStore<TxnResponse>(new StateMachine(new NodeId(1), 0).Root, request)?.Error);
    }

    [Fact]
    public void Replicas_share_the_reserve_for_writes_in_progress()
    {
        var rules = new AdmissionRules(KvSettings.Read(ReferenceConfig.Load()), new NodeId(1));
        var alone = new StateMachine(new NodeId(1), 0).Root with { Members = MemberSet.Empty.With(Member(1, isLearner: false)) };
        var withLearner = alone with { Members = alone.Members.With(Member(2, isLearner: true)) };
        var withReplica = alone with { Members = alone.Members.With(Member(2, isLearner: true) with { IsReplica = true }) };

        Assert.Equal(rules.MaxReservedBytes(alone), rules.MaxReservedBytes(withLearner));
        Assert.Equal(rules.MaxReservedBytes(alone) / 2, rules.MaxReservedBytes(withReplica));

        static ClusterMember Member(ulong id, bool isLearner) => new(new NodeId(id), $"{id}", [$"http://{id}"], [], isLearner);
    }

    [Fact]
    public void Permissions_are_refused_at_their_share_of_the_memory_and_a_repeated_grant_takes_none()
    {
        var settings = Akka.Configuration.ConfigurationFactory.ParseString("kv.store.key-memory-bytes = 1MiB").WithFallback(ReferenceConfig.Load());
        var rules = new AdmissionRules(KvSettings.Read(settings), new NodeId(1));
        var root = new StateMachine(new NodeId(1), 0).Root;
        var auth = AuthChanges.Apply(root.Auth, new AuthRoleAddRequest { Name = "role" }).Value!;

        Assert.All(Enumerable.Repeat('a', 20), letter => Assert.Null(Grant(letter)));
        Assert.Null(Grant('b'));
        Assert.Equal(Refusal.AuthMemory, Grant('c'));

        auth = AuthChanges.Apply(auth, new AuthRoleDeleteRequest { Role = "role" }).Value!;
        Assert.Null(rules.CheckAuthMemory(root with { Auth = auth }));

        Refusal? Grant(char letter)
        {
            var permission = new Permission { Key = Text(new string(letter, 100_000)) };
            auth = AuthChanges.Apply(auth, new AuthRoleGrantPermissionRequest { Name = "role", Perm = permission }).Value!;
            return rules.CheckAuthMemory(root with { Auth = auth });
        }
    }
}
