using System.Text.RegularExpressions;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Interop.BadInput;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Sends the same random requests to etcd and to this service, and compares the answers, the errors and the resulting history.</summary>
[SystemTier(Suite.Core)]
public sealed partial class RandomCallsTests
{
    private static readonly int _steps = TestLength.Of(400, 1000);

    /// <summary>Among other things, this checks the precedence of a transaction's errors.</summary>
    [InteropFact("etcd")]
    public async Task Random_requests_are_answered_as_by_etcd()
    {
        var starting = KvServer.StartAsync();
        await using var etcd = await EtcdServer.StartAsync();
        await using var ours = await starting;
        using var theirs = new BadCaller(etcd.Endpoint);
        using var mine = new BadCaller(ours.Endpoint);
        var revision = 1L;
        foreach (var seed in TestSeeds.Of(2, 2))
        {
            // etcd's sort is stable only for a small number of keys.
            var random = new RandomKv(seed) { MaxKeyLength = 1 };
            for (var step = 0; step < _steps; step++)
            {
                var (method, request) = Next(random, revision);
                var answers = await AskAsync(method, request);
                Assert.True(answers[0] == answers[1], $"seed {seed}, step {step}: {method} {request}\n  etcd: {answers[0]}\n  ours: {answers[1]}");
                revision = Revision.Match(answers[0]) is { Success: true } told ? long.Parse(told.Groups[1].Value) : revision;
            }

            var hashes = await AskAsync("Maintenance/HashKV", new HashKVRequest());
            Assert.True(
                Hash.Match(hashes[0]).Value == Hash.Match(hashes[1]).Value, $"seed {seed}: the histories differ\n  etcd: {hashes[0]}\n  ours: {hashes[1]}");
        }

        Task<string[]> AskAsync(string method, IMessage request) =>
            Task.WhenAll(theirs.AskAsync(Sent.Of(method, request), PatientTestKit.Patience), mine.AskAsync(Sent.Of(method, request), PatientTestKit.Patience));
    }

    private static (string Method, IMessage Request) Next(RandomKv random, long revision) => random.Random.Next(20) switch
    {
        < 5 => ("KV/Range", random.Range(revision)),
        < 9 => ("KV/Put", random.Put()),
        < 11 => ("KV/DeleteRange", random.Delete()),
        < 17 => ("KV/Txn", WithoutOpenDeletes(random.Txn(revision))),
        17 => ("KV/Compact", new CompactionRequest { Revision = random.Random.NextInt64(revision - 20, revision + 2), Physical = true }),
        18 => ("Lease/LeaseGrant", new LeaseGrantRequest { ID = random.Random.Next(1, random.Leases + 1), TTL = 10_000 }),
        _ => ("Lease/LeaseRevoke", new LeaseRevokeRequest { ID = random.Random.Next(1, random.Leases + 1) }),
    };

    /// <summary>Gives open-ended deletes an end. etcd crashes if such a delete precedes a put that keeps the value of a deleted key.</summary>
    private static TxnRequest WithoutOpenDeletes(TxnRequest txn)
    {
        foreach (var op in txn.Success.Concat(txn.Failure))
        {
            if (op.RequestDeleteRange is { } delete && delete.RangeEnd.Span.SequenceEqual("\0"u8))
            {
                delete.RangeEnd = ByteString.CopyFrom(255);
            }
            else if (op.RequestTxn is { } nested)
            {
                WithoutOpenDeletes(nested);
            }
        }

        return txn;
    }

    [GeneratedRegex("\"revision\": \"(\\d+)\"")]
    private static partial Regex Revision { get; }

    [GeneratedRegex("\"hash\": \\d+")]
    private static partial Regex Hash { get; }
}
