using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Requests;

public sealed class ProposerTests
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
    public async Task A_transaction_whose_conditions_read_too_many_values_is_not_proposed(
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
        var proposer = new Proposer(
            new ProposalTable(new NodeId(1), 0, 1), new NodeStatus(new NodeId(1), new ClusterId(1)),
            new PublishedState(machine.Publish(0, 0)), 0, int.MaxValue, 1, TimeProvider.System);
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
        var proposed = await proposer.ProposeAsync<TxnResponse>(request, AuthCaller.Anonymous);
        Assert.Equal(isProposed ? KvError.Stopped : KvError.TooManyOps, proposed.Error);           // no Raft actor is there to take it
    }
}
