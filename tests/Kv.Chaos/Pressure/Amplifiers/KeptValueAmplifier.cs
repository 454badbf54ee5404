using System.Diagnostics;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Pressure.Store;
using Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Chaos.Pressure.Amplifiers;

/// <summary>Repeats a transaction whose puts keep the largest values that a member accepts.</summary>
internal sealed class KeptValueAmplifier(int puts) : Amplifier($"transactions of {puts} puts with ignore_value")
{
    public static new KeptValueAmplifier Draw(Random random) => new(random.OneOf(1, 16, 128));

    public override async Task<string> RunAsync(PressureCluster cluster, PressureMember member, long enoughBytes, CancellationToken exit)
    {
        var kv = new KV.KVClient(cluster.ChannelTo(member));
        var largest = await FindLargestAsync(bytes => TryCommitAsync([PutOf(0, bytes)]));
        var stored = 0;
        while (stored < puts && await TryCommitAsync([PutOf(stored, largest)]))
        {
            stored++;
        }

        PutRequest[] kept = [.. Enumerable.Range(0, stored).Select(static key => new PutRequest { Key = KeyOf(key), IgnoreValue = true })];
        var (time, accepted) = (Stopwatch.StartNew(), 0L);
        while (stored > 0 && accepted * stored * largest < enoughBytes && time.Elapsed < Time && await TryCommitAsync(kept))
        {
            accepted++;
        }

        return $"{accepted} transactions were accepted, with {stored} values of {largest} bytes";

        async Task<bool> TryCommitAsync(PutRequest[] requests)
        {
            try
            {
                await kv.TxnAsync(new TxnRequest { Success = { requests.Select(static put => new RequestOp { RequestPut = put }) } }, cancellationToken: exit);
                return true;
            }
            catch (RpcException refused) when (refused.StatusCode is StatusCode.InvalidArgument or StatusCode.ResourceExhausted)
            {
                return false;
            }
        }
    }

    private static Google.Protobuf.ByteString KeyOf(int key) => $"amplified/{key}".ToBytes();

    private static PutRequest PutOf(int key, int bytes) => new() { Key = KeyOf(key), Value = new string('v', bytes).ToBytes() };
}
