using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests a quota of a few pages, from the first put to free space again; each number is etcd 3.5.30's.</summary>
[SystemTier(Suite.Core)]
public sealed class QuotaTests
{
    [Fact]
    public async Task A_small_quota_fills_up_is_reported_and_is_freed_again()
    {
        await using var server = await KvServer.StartAsync("--quota-backend-bytes=53248");
        using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var (kv, maintenance) = (new KV.KVClient(channel), new Maintenance.MaintenanceClient(channel));
        Assert.Equal(20_480, (await maintenance.StatusAsync(new StatusRequest())).DbSize);

        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[4096]) };
        long revision = 0;
        for (var i = 0; i < 4; i++)
        {
            revision = (await kv.PutAsync(put)).Header.Revision;
        }

        var full = await Assert.ThrowsAsync<RpcException>(async () => await kv.PutAsync(put));
        Assert.Equal("etcdserver: mvcc: database space exceeded", full.Status.Detail);
        var alarms = await maintenance.AlarmAsync(new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get });
        Assert.Equal(AlarmType.Nospace, Assert.Single(alarms.Alarms).Alarm);
        using var http = new HttpClient();
        using var health = await http.GetAsync($"http://{server.Endpoint}/health");
        Assert.Equal("""{"health":"false","reason":"ALARM NOSPACE"}""", (await health.Content.ReadAsStringAsync()).TrimEnd());

        await kv.CompactAsync(new CompactionRequest { Revision = revision, Physical = true });
        await maintenance.DefragmentAsync(new DefragmentRequest());
        await maintenance.AlarmAsync(
            new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = AlarmType.Nospace, MemberID = alarms.Alarms[0].MemberID });
        Assert.Equal(revision + 1, (await kv.PutAsync(put)).Header.Revision);
    }
}
