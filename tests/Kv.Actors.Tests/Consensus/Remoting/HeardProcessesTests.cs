using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

/// <summary>Tests which process is accepted when two claim to be the same member.</summary>
public sealed class HeardProcessesTests
{
    private static readonly NodeId _member = new(0x8211);
    private readonly HeardProcesses _heard = new(TimeSpan.FromSeconds(5));

    [Fact]
    public void The_accepted_process_stays_until_it_ends()
    {
        Assert.Null(_heard.Instead(_member, 7, At(0)));
        _heard.Spoke(_member, 7, "http://b:2380", At(4));
        Assert.Equal(new RunningMember(_member, 7, "http://b:2380"), _heard.Instead(_member, 9, At(8)));
        Assert.Null(_heard.Instead(_member, 7, At(8)));        // another stream of the same process
        Assert.Null(_heard.Instead(new NodeId(3), 9, At(8)));
        _heard.Ended(_member, 9);                              // the one that was refused
        Assert.NotNull(_heard.Instead(_member, 9, At(8)));
        _heard.Ended(_member, 7);
        Assert.Null(_heard.Instead(_member, 9, At(8)));
    }

    [Fact]
    public void A_process_that_is_cut_off_is_replaced_and_refused_when_it_is_back()
    {
        _heard.Instead(_member, 7, At(0));
        Assert.Null(_heard.Instead(_member, 9, At(5)));
        Assert.Equal(9UL, _heard.Instead(_member, 7, At(6))!.Incarnation);
        _heard.Spoke(_member, 7, "late", At(7));
        Assert.Null(_heard.Instead(_member, 7, At(10)));
    }

    /// <summary>Regression: the third member had lost its volume, so the copy stayed in doubt forever and locked out the real member.</summary>
    [Fact]
    public void A_copy_that_is_still_in_doubt_yields_to_the_process_that_was_cut_off()
    {
        _heard.Instead(_member, 7, At(0));
        _heard.Instead(_member, 9, At(5));
        _heard.Doubts(_member, 9, isInDoubt: true);
        Assert.NotNull(_heard.Instead(_member, 11, At(6)));    // not to a still later one
        Assert.Null(_heard.Instead(_member, 7, At(6)));
        Assert.Equal(7UL, _heard.Instead(_member, 9, At(7))!.Incarnation);
    }

    [Fact]
    public void A_refusal_is_found_in_the_message_of_the_connection()
    {
        var refusal = new RunningMember(_member, 1765990512000, "http://10.0.0.2:2380, seen from 10.0.0.2");
        Assert.Equal("member 8211 already runs: run 1765990512000 at http://10.0.0.2:2380, seen from 10.0.0.2", refusal.ToString());
        Assert.Equal(refusal, RunningMember.In($"http://10.0.0.1:2380: 412 {refusal}\n"));
        Assert.Null(RunningMember.In("http://10.0.0.1:2380: 412 cluster ID mismatch"));
        Assert.Null(RunningMember.In("member 1 already runs: run 99999999999999999999 at x"));
    }

    private static MonotonicTime At(int seconds) => new(1_000_000_000L * seconds);
}
