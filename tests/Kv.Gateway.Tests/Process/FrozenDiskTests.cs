using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests a process whose disk does not answer for longer than the time-outs of any library.</summary>
[SystemTier(Suite.Core)]
public sealed class FrozenDiskTests
{
    [Fact]
    public async Task A_frozen_disk_is_waited_for_and_named()
    {
        Prerequisites.Require("freezable-disk");
        var folder = Directory.CreateTempSubdirectory("kv-frozen-").FullName;
        try
        {
            await using var disk = await FreezableDisk.MountAsync(Path.Combine(folder, "disk"), megabytes: 200);
            await using var server = await KvServer.StartAsync("--data-dir", $"{disk.Folder}/data");
            using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
            using var http = new HttpClient { BaseAddress = new Uri($"http://{server.Endpoint}") };
            var client = new KV.KVClient(channel);
            await client.PutAsync(Put("before"));
            await disk.FreezeAsync();
            try
            {
                for (var i = 0; i < 2; i++)                    // 7 s each: the server's own time-out
                {
                    var late = await Assert.ThrowsAsync<RpcException>(() => client.PutAsync(Put("late")).ResponseAsync);
                    Assert.Equal("etcdserver: request timed out", late.Status.Detail);
                }

                Assert.Contains(
                    "the disk has not answered for", await (await http.GetAsync(new Uri("/health", UriKind.Relative))).Content.ReadAsStringAsync(),
                    StringComparison.Ordinal);
                Assert.True((await http.GetAsync(new Uri("/livez", UriKind.Relative))).IsSuccessStatusCode);
            }
            finally
            {
                await disk.ThawAsync();
            }

            await client.PutAsync(Put("after"));
            Assert.Equal("before", (await client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("before") })).Kvs.Single().Value.ToStringUtf8());
            Assert.Contains("the disk has not answered for", server.Log, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static PutRequest Put(string text) => new() { Key = ByteString.CopyFromUtf8(text), Value = ByteString.CopyFromUtf8(text) };
}
