using Google.Protobuf;
using Kv.Actors.Apply;
using Xunit;

namespace Kv.Actors.Tests.Apply;

public sealed class ByteStringComparerTests
{
    [Fact]
    public void Keys_that_collide_under_the_protobuf_hash_get_different_hashes()
    {
        var keys = Enumerable.Range(0, 256)
            .Select(static n => ByteString.CopyFromUtf8(string.Concat(Enumerable.Range(0, 8).Select(bit => (n >> bit & 1) == 0 ? "Aa" : "BB")))).ToList();
        Assert.Single(keys.Select(static key => key.GetHashCode()).Distinct());
        Assert.InRange(keys.Select(ByteStringComparer.Instance.GetHashCode).Distinct().Count(), 250, 256);
        Assert.Equal(256, keys.Concat(keys).ToHashSet(ByteStringComparer.Instance).Count);
    }
}
