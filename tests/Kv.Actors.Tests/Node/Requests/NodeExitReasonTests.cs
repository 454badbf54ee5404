using Kv.Actors.Node;
using Xunit;

namespace Kv.Actors.Tests.Requests;

public sealed class NodeExitReasonTests
{
    [Fact]
    public void A_lack_of_memory_names_the_heap_limit_and_the_remedy()
    {
        var failure = new IOException("A leader's snapshot cannot be loaded.", new InsufficientMemoryException());
        var reason = NodeExitReason.PartFailed("store", failure).Reason;
        Assert.Matches(@"^a part of the node failed \(store\): A leader's snapshot cannot be loaded\. The heap limit is \d+ MiB: give this member", reason);
    }

    [Fact]
    public void Another_failure_is_reported_as_it_is() =>
        Assert.Equal("a part of the node failed (raft): broken", NodeExitReason.PartFailed("raft", new IOException("broken")).Reason);
}
