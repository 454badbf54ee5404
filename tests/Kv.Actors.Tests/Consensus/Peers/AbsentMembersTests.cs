using Kv.Actors.Model;
using Kv.Actors.Peers;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class AbsentMembersTests
{
    [Fact]
    public void Each_absence_of_a_minute_is_reported_once()
    {
        var absent = new AbsentMembers();
        var member = new NodeId(2);
        Assert.Equal([60], Enumerable.Range(0, 200).Where(IsOverdueAt));
        absent.Forget(member);
        Assert.Equal([360], Enumerable.Range(300, 200).Where(IsOverdueAt));

        bool IsOverdueAt(int seconds) => absent.IsOverdue(member, new MonotonicTime(seconds * 1_000_000_000L));
    }
}
