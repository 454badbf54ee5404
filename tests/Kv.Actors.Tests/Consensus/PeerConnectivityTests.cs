using Kv.Actors.Model;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public sealed class PeerConnectivityTests
{
    private static readonly NodeId _two = new(2);
    private static readonly NodeId _three = new(3);

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    [Fact]
    public void A_member_is_connected_from_its_first_message_after_a_silence()
    {
        var table = new PeerConnectivity();
        table.Follow([_two, _three]);
        Assert.Null(table.ConnectedSince(_two));
        Assert.True(table.Heard(_two, At(1)));
        Assert.False(table.Heard(_two, At(4)));
        Assert.Equal((At(1), At(4), 1), (table.ConnectedSince(_two), table.LastHeard(_two), table.ConnectedCount));
        Assert.True(table.IsConnectedSince(_two, At(1)));
        Assert.False(table.IsConnectedSince(_two, At(0.5)));
        Assert.Empty(table.Silent(At(6.9), TimeSpan.FromSeconds(3)));
        Assert.Equal([_two], table.Silent(At(7), TimeSpan.FromSeconds(3)));
        Assert.Empty(table.Silent(At(8), TimeSpan.FromSeconds(3)));
        Assert.Null(table.ConnectedSince(_two));
        Assert.True(table.Heard(_two, At(9)));
        Assert.Equal(At(9), table.ConnectedSince(_two));
    }

    [Fact]
    public void Remaining_members_stay_connected_and_unknown_senders_are_not_recorded()
    {
        var table = new PeerConnectivity();
        table.Follow([_two]);
        table.Heard(_two, At(1));
        table.Answered(_two, TimeSpan.FromMilliseconds(3), At(1));
        table.Follow([_two, _three]);
        Assert.Equal((At(1), TimeSpan.FromMilliseconds(3)), (table.ConnectedSince(_two), table.RoundTrip(_two)));
        Assert.False(table.Heard(new NodeId(9), At(2)));
        Assert.Null(table.ConnectedSince(new NodeId(9)));
        table.Follow([_three]);
        Assert.Null(table.ConnectedSince(_two));
        Assert.Equal([_three], table.Members);
    }

    [Fact]
    public void The_longest_connected_is_the_one_that_was_heard_first_since_its_last_silence()
    {
        var table = new PeerConnectivity();
        table.Follow([_two, _three]);
        Assert.Null(table.LongestConnected([_two, _three]));
        table.Heard(_two, At(1));
        table.Heard(_three, At(2));
        Assert.Equal(_two, table.LongestConnected([_three, _two]));
        Assert.Equal(_three, table.LongestConnected([_three]));
        table.Disconnected(_two);
        table.Heard(_two, At(3));
        Assert.Equal(_three, table.LongestConnected([_two, _three]));
    }

    [Fact]
    public void The_last_minute_has_the_longest_round_trip_and_the_number_of_late_ones()
    {
        var table = new PeerConnectivity();
        table.Follow([_two]);
        table.Heard(_two, At(10));
        table.Answered(_two, TimeSpan.FromSeconds(4), At(10.5));               // the ping waited for the connection
        Assert.Null(table.LastMinute(_two, At(11)));
        foreach (var (second, milliseconds) in ((double, double)[])[(11.1, 60), (11.9, 0.2), (12.5, 30), (13.5, 22), (14.5, 19)])
        {
            table.Answered(_two, TimeSpan.FromMilliseconds(milliseconds), At(second));
        }

        Assert.Equal((TimeSpan.FromMilliseconds(60), 3), table.LastMinute(_two, At(15)));
        Assert.Equal((TimeSpan.FromMilliseconds(30), 2), table.LastMinute(_two, At(71.5)));
        Assert.Null(table.LastMinute(_two, At(200)));
        table.Disconnected(_two);
        Assert.Null(table.LastMinute(_two, At(15)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Connected_since_is_never_before_a_silence_that_was_noticed(ulong seed)
    {
        var random = new Prng(seed);
        var table = new PeerConnectivity();
        table.Follow([_two]);
        var (now, lostAt, heardAt) = (0.0, -1.0, -1.0);
        for (var step = 0; step < 5000; step++)
        {
            now += random.NextInt(1000) / 1000.0;
            if (random.NextInt(3) > 0)
            {
                heardAt = table.Heard(_two, At(now)) ? now : heardAt;
            }
            else if (table.Silent(At(now), TimeSpan.FromSeconds(2)).Count > 0)
            {
                lostAt = now;
            }

            var expected = heardAt > lostAt ? At(heardAt) : (MonotonicTime?)null;
            Assert.True(table.ConnectedSince(_two) == expected, $"seed {seed} step {step}");
        }
    }
}
