using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;

namespace Kv.Chaos.Pressure.Store;

/// <summary>A quiet client whose keys the load leaves alone, so that each acknowledged write must remain.</summary>
internal sealed class Witness(ChannelBase channel, Evidence evidence)
{
    public const string Prefix = "witness/";

    private readonly List<string> _acknowledged = [];

    public int Acknowledged => _acknowledged.Count;

    public async Task WriteAsync(CancellationToken end)
    {
        var kv = new KV.KVClient(channel);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!end.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            var write = evidence.NextNumber();
            var key = $"{Prefix}{write}";
            var value = ByteString.CopyFrom(TestValues.Create(key, length: 100, write));
            try
            {
                await kv.PutAsync(new PutRequest { Key = key.ToBytes(), Value = value }, cancellationToken: end);
                _acknowledged.Add(key);
            }
            catch (RpcException failure)
            {
                evidence.Failed(write, failure.Status.Detail);
            }
        }
    }

    /// <summary>Checks what a member has under <see cref="Prefix"/>.</summary>
    public void Check(RangeResponse stored)
    {
        foreach (var entry in stored.Kvs)
        {
            evidence.Received(entry.Key.Span, entry.Value.Span);
        }

        foreach (var lost in _acknowledged.Except(stored.Kvs.Select(static entry => entry.Key.ToStringUtf8())))
        {
            evidence.Add($"the acknowledged write of {lost} is lost");
        }
    }
}
