using System.Net.Sockets;
using Grpc.Core;
using Kv.Load.Capacity;
using Xunit;

namespace Kv.Testing.Tests.Load;

public class CapacityTests
{
    [Fact]
    public void The_search_finds_every_limit_to_a_16th_in_a_few_attempts()
    {
        for (var limit = 0; limit <= 300; limit++)
        {
            var search = new Bisection(first: 64, most: 250);
            for (var attempt = 1; search.Next() is { } amount; attempt++)
            {
                Assert.InRange(attempt, 1, 8);
                Action<int> record = amount <= limit ? search.Pass : search.Fail;
                record(amount);
            }

            Assert.InRange(Math.Min(limit, 250), search.Passed, search.Passed + (search.Passed / 16));
        }
    }

    [Theory]
    [InlineData(StatusCode.DeadlineExceeded, "")]
    [InlineData(StatusCode.Unavailable, "etcdserver: request timed out")]
    public void A_timeout_counts_against_the_server_only_if_its_memory_is_full(StatusCode code, string text)
    {
        var failure = new RpcException(new Status(code, text));
        Assert.False(Ending.IsRefusal(failure));
        Assert.False(Ending.Of(failure, isMemoryFull: true).IsLowerBound);
        Assert.True(Ending.Of(failure, isMemoryFull: false).IsLowerBound);
    }

    [Theory]
    [InlineData(SocketError.TooManyOpenSockets, true)]
    [InlineData(SocketError.AddressNotAvailable, true)]
    [InlineData(SocketError.ConnectionReset, false)]
    public void A_lack_of_handles_or_ports_does_not_count_against_the_server(SocketError error, bool isMachine)
    {
        var failure = new RpcException(new Status(StatusCode.Unavailable, "", new HttpRequestException("", new SocketException((int)error))));
        Assert.Equal(isMachine ? Cause.Machine : Cause.Refused, Ending.Of(failure, isMemoryFull: false).Cause);
    }

    [Theory]
    [InlineData(false, false, "3,000 | 2,000 | 1.50")]
    [InlineData(true, false, "≥ 3,000 | 2,000 | ≥ 1.50")]
    [InlineData(false, true, "3,000 | ≥ 2,000 | ≤ 1.50")]
    [InlineData(true, true, "≥ 3,000 | ≥ 2,000 | unknown")]
    public void A_figure_that_was_cut_off_makes_the_ratio_a_bound(bool isOursCut, bool isEtcdCut, string expected)
    {
        var line = CapacityTable.Line("keys", Result(3000, isOursCut), Result(2000, isEtcdCut));
        Assert.Equal($"| keys | {expected} | end | end | 5 | 5 |", line);

        static Reached Result(int amount, bool isCut) => new(amount, new Ending(isCut ? Cause.Machine : Cause.Refused, "end"), 5 << 20, []);
    }
}
