using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Tests.Node;
using Kv.Actors.Tests.Raft;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

/// <summary>Tests an extension's own messages between two members, over the peer transport.</summary>
public sealed class MessageTests
{
    [Fact]
    public async Task Extensions_of_two_members_send_each_other_their_own_marked_types()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, hocon: "kv.peer.extension-paths = [\"/user/counter\"]", names: ["a", "b"]);
        var (here, there) = (cluster["a"].System, cluster["b"].System);
        var (asker, counter) = (new Recorder(here), new Recorder(there, "counter"));
        var count = new Count("stock/", [1, 2], TimeSpan.FromSeconds(5), "k", asker.Ref);
        var remote = here.ActorSelection($"{cluster.Url("b").Replace("http://", "akka.http://kv@", StringComparison.Ordinal)}/user/counter");
        remote.Tell(new Unmarked("lost"));                       // is refused at the sender, without side effects
        remote.Tell(count);

        var asked = await counter.NextAsync<Count>();
        Assert.Equal((count.Prefix, count.Within, count.Key), (asked.Prefix, asked.Within, asked.Key));
        Assert.Equal(count.Shards, asked.Shards);
        asked.ReplyTo.Tell(new Counted(3));
        Assert.Equal(3, (await asker.NextAsync<Counted>()).Keys);
        Assert.Empty(await counter.TakeAsync());
    }

    /// <summary>Anyone who reaches the port can send bytes, so they must decode only to marked types and never throw.</summary>
    [Theory]
    [InlineData("Kv.Actors.Tests.Extensions.MessageTests+Unmarked, Kv.Actors.Tests", "{}")]
    [InlineData("Kv.Actors.Extensions.IKvMessage, Kv.Actors", "{}")]
    [InlineData("System.Diagnostics.Process, System.Diagnostics.Process", "{}")]
    [InlineData("Kv.Actors.Tests.Extensions.MessageTests+Counted, Kv.Actors.Tests", "null")]
    [InlineData("Kv.Actors.Tests.Extensions.MessageTests+Counted, Kv.Actors.Tests", "{\"Keys\":")]
    [InlineData("Kv.Actors.Tests.Extensions.MessageTests+Counted, Kv.Actors.Tests", "{\"Keys\":-1}")]
    [InlineData("", "")]
    public void Other_bytes_become_a_message_that_no_handler_accepts(string manifest, string json)
    {
        using var system = ActorSystem.Create("reader", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        Assert.Equal(
            "Unreadable", new MessageSerializer((ExtendedActorSystem)system).FromBinary(System.Text.Encoding.UTF8.GetBytes(json), manifest).GetType().Name);
    }

    internal sealed record Count(string Prefix, List<int> Shards, TimeSpan Within, KvBytes Key, IActorRef ReplyTo) : IKvMessage;

    internal sealed record Counted(int Keys) : IKvMessage
    {
        public int Keys { get; } = Keys >= 0 ? Keys : throw new ArgumentOutOfRangeException(nameof(Keys));
    }

    internal sealed record Unmarked(string Text);
}
