using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.State;
using Xunit;

namespace Kv.Actors.Tests.State;

public sealed class GivenPasswordsTests
{
    /// <param name="starts">Each is a member's name, its id and its password; <c>!</c> marks a change. <c>-1</c> removes the member with that id.</param>
    [Theory]
    [InlineData("a1P b2P a1P b2P")]
    [InlineData("a1P b2Q a1P b2Q")]                            // different files from the beginning
    [InlineData("a1P b2P c3P a1Q! b2Q c3Q a1Q")]               // a rolling restart changes the password once
    [InlineData("a1P b2P a1Q! b2P b2P a1Q")]                   // b keeps the old file
    [InlineData("a1P b2P a1Q! b2Q a1P! b2P b2Q!")]             // changes back and forth
    [InlineData("a1P b2P a1Q! a1R! b2Q b2R")]                  // b is one change behind
    [InlineData("a1P b2P a1Q! r3P r3Q")]                       // a replica with the old file
    [InlineData("a1P r2X r2X a1X!")]                           // a new member changes nothing
    [InlineData("a1P a2X")]                                    // nor does one with the name of a present member
    [InlineData("a1P b2P a1Q! b2Q -2 b3P")]                    // b has lost its volume, and has an old file
    [InlineData("a1P b2P -2 b3P")]
    [InlineData("a1P b2P -2 b3Q! a1Q")]                        // or a changed one
    [InlineData("a1P -1 x2P y3Q")]                             // a restore under other names
    [InlineData("a1P -1 x2Q! y3Q z4P")]
    [InlineData("a1P a1Q! -1 x2P")]
    public void Only_a_change_replaces_the_password(string starts)
    {
        var (passwords, cluster) = (GivenPasswords.None, MemberSet.Empty);
        var seen = new List<string>();
        foreach (var start in starts.Split(' '))
        {
            var id = new NodeId((ulong)(start[1] - '0'));
            if (start[0] == '-')
            {
                cluster = cluster.All.Where(member => member.Id != id).Aggregate(MemberSet.Empty, static (set, member) => set.With(member));
                seen.Add(start);
                continue;
            }

            cluster = cluster.With(new ClusterMember(id, start[..1], [], [], IsLearner: false));
            var given = new GivenPassword(id.Value, start[..1], start[2..3]);
            seen.Add(start[..3] + (passwords.IsChange(given, cluster) ? "!" : ""));
            passwords = GivenPasswords.Parse(passwords.With(given, cluster).ToJson());
        }

        Assert.Equal(starts, string.Join(' ', seen));
    }

    [Fact]
    public void The_past_is_bounded()
    {
        var passwords = Enumerable.Range(1, 200).Aggregate(
            GivenPasswords.None, static (known, i) => known.With(new GivenPassword((ulong)i, $"member{i}", $"password{i}"), MemberSet.Empty));

        Assert.Equal((GivenPasswords.MaxPast + 1, GivenPasswords.MaxPast + 1), (passwords.Members.Length, passwords.Applied.Length));
    }
}
