using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

public sealed class UncountedMemoryTests : IAsyncDisposable
{
    private readonly TestCluster _cluster = new();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task While_it_fills_the_heap_puts_are_refused_and_deletes_are_not()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        await _cluster.PutAsync("a", "k", "v");

        node.Memory.Correct(heapBytes: node.Memory.TotalBytes, nativeBytes: 0);

        Assert.Equal(KvError.RequestTooManyRequests, (await node.ProposeAsync<PutResponse>(Put("other", "v"))).Error);
        Assert.True((await node.ProposeAsync<DeleteRangeResponseEncoder>(Delete("k"))).Ok);
        Assert.Equal(0, node.PublishedState.Current.Kv.Count(KeyRange.All));

        node.Memory.Correct(heapBytes: 0, nativeBytes: 0);
        Assert.True((await node.ProposeAsync<PutResponse>(Put("other", "v"))).Ok);
    }

    [Fact]
    public async Task A_put_that_keeps_the_value_shares_its_bytes()
    {
        var node = await _cluster.StartAsync("a", ["a"]);
        var value = new string('v', 100_000);
        await _cluster.PutAsync("a", "k", value);

        await node.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = new PutRequest { Key = Text("k"), IgnoreValue = true } });

        var versions = node.PublishedState.Current.Kv.Versions("k"u8.ToArray()).ToList();
        Assert.Equal([2, 1], versions.Select(static version => version.Version));
        Assert.Equal(versions[1].Place, versions[0].Place);
        Assert.Equal(Text(value).ToByteArray(), versions[0].ReadValue().ToArray());
    }
}
