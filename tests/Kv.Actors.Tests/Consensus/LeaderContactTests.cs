using Kv.Actors.Model;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class LeaderContactTests
{
    [Fact]
    public void A_contact_counts_once_its_commit_index_is_applied()
    {
        var contact = new LeaderContact();
        Assert.Null(contact.Reached(appliedIndex: 50));

        contact.Heard(commit: 50, new MonotonicTime(10), appliedIndex: 50);
        contact.Heard(commit: 90, new MonotonicTime(11), appliedIndex: 70);
        contact.Heard(commit: 95, new MonotonicTime(12), appliedIndex: 80);
        Assert.Equal(new MonotonicTime(10), contact.Reached(appliedIndex: 80));
        Assert.Equal(new MonotonicTime(11), contact.Reached(appliedIndex: 95));

        contact.Heard(commit: 95, new MonotonicTime(14), appliedIndex: 95);
        Assert.Equal(new MonotonicTime(14), contact.Reached(appliedIndex: 95));
    }
}
