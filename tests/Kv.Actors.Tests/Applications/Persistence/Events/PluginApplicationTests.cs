using Akka.Configuration;
using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests which application a snapshot store and a read journal use.</summary>
public sealed class PluginApplicationTests
{
    private const string Snapshots = "akka.persistence.snapshot-store.kv";
    private const string Shared = "application = shop, share-application = on";

    [Theory]
    [InlineData("", "", "", false)]
    [InlineData(Shared, "", "shop", false)]
    [InlineData(Shared, "application = shop", "shop", false)]
    [InlineData(Shared, "application = \"\"", "", false)]
    [InlineData("application = shop", "", "", true)]           // these three keep the snapshots of release 0.1.0
    [InlineData("application = shop", "application = other", "other", true)]
    [InlineData("", "application = other", "other", true)]
    public void A_snapshot_store_follows_a_journal_that_shares_its_application(string journal, string snapshots, string expected, bool isWarned)
    {
        var root = Root(journal, snapshots);
        var (name, warning) = PluginApplication.OfSnapshots(root, Snapshots, root($"{Snapshots}.application"));
        Assert.Equal((expected, isWarned), (name, warning is not null));
        PluginApplication.Check(root, ["kv"]);
    }

    [Fact]
    public void A_contradiction_is_refused() => Assert.StartsWith(
        $"The snapshot store {Snapshots} uses the application \"other\", but its journal akka.persistence.journal.kv uses the application \"shop\".",
        Assert.Throws<InvalidDataException>(static () => PluginApplication.Check(Root(Shared, "application = other"), ["kv"])).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData(null, "shop")]
    [InlineData("other", "other")]
    [InlineData("", "")]
    public void Queries_follow_their_journal_unless_they_name_an_application(string? queries, string expected) =>
        Assert.Equal(expected, PluginApplication.OfQueries(Root("application = shop", ""), "akka.persistence.journal.kv", queries));

    private static Func<string, string?> Root(string journal, string snapshots) => key => ConfigurationFactory.ParseString($$"""
        akka.persistence.journal.kv {
          class = "Kv.Actors.Node.KvJournal, Kv.Actors"
          {{journal}}
        }
        {{Snapshots}} {
          class = "Kv.Actors.Node.KvSnapshotStore, Kv.Actors"
          {{snapshots}}
        }
        """).GetString(key, null);
}
