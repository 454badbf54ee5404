using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Peers.ProtectedCluster;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Tests which processes can join a cluster that has authentication, and that its own members still find each other.</summary>
public sealed class ProtectedJoinTests : IAsyncDisposable
{
    private const string Unchecked = "--strict-reconfig-check=false";

    private static readonly string[] _growing = ["--manage-members", "--cluster-size=5"];

    private readonly PeerCluster _cluster = new();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task No_process_joins_without_a_credential()
    {
        await _cluster.ProtectAsync(_growing);
        await _cluster.StopAsync("c");

        await Task.WhenAll(
            AssertNeedsCredentialAsync(_cluster.StartAsync("d", [.. _growing, "--replica"])),
            AssertNeedsCredentialAsync(_cluster.StartWithPasswordAsync("e", "a guess", _growing)),
            AssertNeedsCredentialAsync(_cluster.StartAsync("f", [.. _growing, "--name=c", "--initial-cluster-state=existing"])));

        Assert.Equal(3, _cluster["a"].PublishedState.Current.Members.Count);
    }

    [Fact]
    public async Task Only_the_current_root_password_admits_a_replica()
    {
        await _cluster.ProtectAsync(_growing);
        await _cluster.ChangeRootPasswordAsync("newer");
        await Task.WhenAll(_cluster.HasNewWriteAsync(_cluster["b"]), _cluster.HasNewWriteAsync(_cluster["c"]));

        await AssertNeedsCredentialAsync(_cluster.StartWithPasswordAsync("d", Password, [.. _growing, "--replica"]));
        var replica = await PublishAsync(await _cluster.StartWithPasswordAsync("d", "newer", [.. _growing, "--replica"]));

        await _cluster.HasNewWriteAsync(replica);
    }

    [Fact]
    public async Task A_member_without_its_volume_is_repaired_only_with_the_root_password()
    {
        await _cluster.ProtectAsync("--manage-members");
        var old = _cluster["c"].Status.Self;
        await _cluster.StopAsync("c");
        Directory.Delete(_cluster.PathOf("c"), recursive: true);

        await AssertNeedsCredentialAsync(_cluster.StartAsync("c", "--manage-members", "--initial-cluster-state=existing"));
        Assert.NotNull(_cluster["a"].PublishedState.Current.Members.Find(old));

        var repaired = await _cluster.StartWithPasswordAsync("c", Password, "--manage-members", "--initial-cluster-state=existing");
        await _cluster.HasNewWriteAsync(await PublishAsync(repaired));
    }

    [Fact]
    public async Task A_member_with_damaged_data_is_repaired_with_its_key()
    {
        await _cluster.ProtectAsync("--manage-members");
        await _cluster.StopAsync("c");
        await File.WriteAllTextAsync(DataLayout.PathOf(_cluster.PathOf("c"), DataLayout.Identity), "damaged");

        await _cluster.HasNewWriteAsync(await PublishAsync(await _cluster.StartAsync("c", "--manage-members")));

        // The key is not among the files that were set aside.
        await _cluster.StopAsync("c");
        await _cluster.HasNewWriteAsync(await _cluster.StartAsync("c", "--manage-members"));
    }

    [Fact]
    public async Task A_member_that_an_administrator_has_added_needs_no_credential()
    {
        await _cluster.ProtectAsync(Unchecked);

        var added = await AddAsync("d");

        await _cluster.HasNewWriteAsync(added);
    }

    [Fact]
    public async Task A_member_that_was_down_follows_a_leader_that_has_joined_since()
    {
        await _cluster.ProtectAsync(Unchecked);
        await _cluster.StopAsync("c");
        var added = await AddAsync("d");
        await Eventually.HoldsAsync(async () =>
        {
            var leader = new[] { _cluster["a"], _cluster["b"], added }.FirstOrDefault(static node => node.Status.Raft.IsLeader) ?? added;
            await leader.TransferLeaderAsync(added.Status.Self, CancellationToken.None);
            return added.Status.Raft.IsLeader;
        });

        await _cluster.HasNewWriteAsync(await _cluster.StartAsync("c"));
    }

    [Fact]
    public async Task A_member_that_was_removed_while_it_was_down_learns_of_that_and_gets_no_data()
    {
        await _cluster.ProtectAsync(Unchecked);
        var id = _cluster["c"].Status.Self;
        await _cluster.StopAsync("c");
        await Eventually.HoldsAsync(async () => await _cluster["a"].Membership.RemoveAsync(id) is { Error: KvError.None or KvError.MemberNotFound });
        var revision = await _cluster.WriteAsync();

        var removed = await _cluster.StartAsync("c");

        Assert.Contains("removed", (await removed.Ended.WaitAsync(Eventually.Limit)).Reason, StringComparison.Ordinal);
        Assert.True(removed.PublishedState.Current.Kv.CurrentRevision < revision);
    }

    /// <summary>The forced member lists none of the old voters, so it knows their keys no longer.</summary>
    [Fact]
    public async Task An_old_voter_stops_when_it_meets_a_forced_cluster()
    {
        await _cluster.ProtectAsync();
        await _cluster.StopAsync("a", "b", "c");
        var forced = await PublishAsync(await _cluster.StartAsync("a", "--force-new-cluster"));

        var old = await _cluster.StartAsync("b");

        Assert.Contains("split", (await old.Ended.WaitAsync(Eventually.Limit)).Reason, StringComparison.Ordinal);
        Assert.False(forced.Ended.IsCompleted);
    }

    /// <summary>Its key is unknown, so it gets no member's stream. It must hear of the cluster all the same.</summary>
    [Fact]
    public async Task A_member_that_lists_only_itself_starts_no_empty_cluster_after_it_has_lost_its_volume()
    {
        await _cluster.ProtectAsync("--manage-members");
        await _cluster.StopAsync("c");
        Directory.Delete(_cluster.PathOf("c"), recursive: true);

        await AssertNeedsCredentialAsync(_cluster.StartAsync("c", "--manage-members", $"--initial-cluster=c={_cluster.UrlOf("c")}"));

        Assert.False(KvNode.HasIdentity(_cluster.PathOf("c")));
    }

    [Fact]
    public async Task A_member_with_a_password_does_not_join_another_cluster_that_calls_it()
    {
        await _cluster.ServeAsync("a", "b", "c");
        await AddLearnerAsync("d");
        string[] flags = ["--manage-members", $"--initial-cluster=d={_cluster.UrlOf("d")},e={_cluster.UrlOf("e")}", "--initial-cluster-state=existing"];

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => _cluster.StartWithPasswordAsync("d", Password, flags));

        Assert.Contains("cannot fetch cluster info", refusal.Message, StringComparison.Ordinal);
    }

    private Task AddLearnerAsync(string name) => Eventually.HoldsAsync(async () =>
    {
        await _cluster["a"].Membership.AddAsync([_cluster.UrlOf(name)], isLearner: true);
        return _cluster["a"].PublishedState.Current.Members.Count == 4;
    });

    /// <summary>Adds a voter through a learner, so that the cluster keeps its majority.</summary>
    private async Task<KvNode> AddAsync(string name)
    {
        await AddLearnerAsync(name);
        var added = await PublishAsync(await _cluster.StartAsync(name, _cluster.JoinFlags(name)));
        await Eventually.HoldsAsync(async () =>
        {
            await _cluster["a"].Membership.PromoteAsync(added.Status.Self);
            return !added.Status.Raft.IsLearner;
        });
        return added;
    }
}
