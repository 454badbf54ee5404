using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

public sealed class MemberAkkaStreamsTests
{
    private static readonly Uri _url = new("http://127.0.0.1:1");

    [Fact]
    public async Task An_actor_system_that_listens_at_the_moment_of_the_members_start_gets_its_streams()
    {
        var network = new TcpPeerNetwork([]);
        var rounds = await Race.RunAsync(
            10_000,
            () => new Member(new MemberAkkaStreams(_url), new PeerTransport(network, new PeerLimits(), TimeSpan.FromSeconds(5), new FakeTimeProvider())),
            static member => member.Streams.Attach(member.Transport),
            static member => member.Streams.ListenAsync(static (_, _) => Task.CompletedTask));
        var head = new PeerStreamHead(PeerStreamKind.Akka, default, new NodeId(2), default);
        Assert.Equal(0, rounds.Count(member => member.Transport.WhyNot(head) is not null));
    }

    private sealed record Member(MemberAkkaStreams Streams, PeerTransport Transport);
}
