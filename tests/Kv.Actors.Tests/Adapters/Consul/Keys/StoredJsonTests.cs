using System.Text;
using Kv.Actors.Adapters.Consul.Keys;
using Xunit;

namespace Kv.Actors.Tests.Adapters.Consul.Keys;

/// <summary>Pins the stored form of lock metadata and sessions, byte for byte.</summary>
public sealed class StoredJsonTests : ConsulActorTest
{
    [Theory]
    [InlineData("""{"Flags":18446744073709551615,"LockIndex":2}""")]
    [InlineData("""{"Flags":7,"LockIndex":2,"Session":"s","LockDelay":15000000000,"Behavior":"release"}""")]
    [InlineData("""{"Flags":0,"LockIndex":1,"Session":"s","LockDelay":0,"Behavior":"delete"}""")]
    public void Metadata_is_written_as_it_was_read(string stored) =>
        Assert.Equal(stored, Encoding.UTF8.GetString(KvMeta.Read(Encoding.UTF8.GetBytes(stored)).ToJson()));

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("[1]")]
    [InlineData("""{"Flags":"7"}""")]
    [InlineData("""{"Session":"\ud800"}""")]
    public void Malformed_metadata_counts_as_none(string stored) => Assert.Equal(KvMeta.None, KvMeta.Read(Encoding.UTF8.GetBytes(stored)));

    [Fact]
    public async Task A_session_is_read_as_it_was_written_and_a_malformed_one_is_skipped()
    {
        const string stored = """
            {"ID":"s","Name":"x","Node":"a","LockDelay":1500,"Behavior":"delete","TTL":"10s","NodeChecks":["n"],"ServiceChecks":[{"ID":"c","Namespace":""}]}
            """;
        await Store.Node.Context.CommitAsync(new Actors.Extensions.KvTxn().Put("consul/session/s", stored).Put("consul/session/t", "{"));
        var session = Assert.Single(Session.List(State));
        var copy = new Session(
            session.Id, session.Name, session.Node, session.LockDelay, session.Behavior, session.Ttl, session.NodeChecks, session.ServiceChecks);
        Assert.Equal(stored, Encoding.UTF8.GetString(copy.ToJson()));
    }
}
