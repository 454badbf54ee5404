using System.Security.Cryptography;
using Kv.Client.Administration;
using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests.Administration;

/// <summary>Tests members and maintenance; users and roles are in <see cref="AccessTests"/>.</summary>
[SystemTier(Suite.Core)]
public sealed class AdministrationTests
{
    [Theory, EachServer]
    public async Task A_member_reports_its_status_and_runs_maintenance_calls(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind, "--quota-backend-bytes=1048576");
        await using var kv = new KvClient(server.Url);
        Assert.Equal([server.Url], kv.Maintenance.Endpoints);
        var revision = 0L;
        await Assert.ThrowsAsync<KvNoSpaceException>(async () =>
        {
            while (true)
            {
                revision = await kv.PutAsync("large", new byte[100_000]);
            }
        });
        if (kind == ServerKind.Etcd && (await kv.Maintenance.GetStatusAsync()).Revision == revision + 1)
        {
            revision++;                                        // etcd may apply the put that it refuses
        }

        var member = Assert.Single(await kv.Cluster.ListMembersAsync());
        Assert.Equal([new KvAlarm { MemberId = member.Id, Kind = KvAlarmKind.NoSpace }], await kv.Maintenance.ListAlarmsAsync());

        var hash = await kv.Maintenance.GetHashAsync(server.Url, revision);
        Assert.Equal((hash.Hash, revision), ((await kv.Maintenance.GetHashAsync()).Hash, hash.Revision));
        await kv.Maintenance.CompactAsync(revision);
        await kv.Maintenance.DefragmentAsync(server.Url);
        Assert.Single(await kv.Maintenance.DisarmAlarmsAsync());
        Assert.Empty(await kv.Maintenance.ListAlarmsAsync());
        await kv.PutAsync("large", "small");
        var status = await kv.Maintenance.GetStatusAsync();
        Assert.Equal((member.Id, true, false, revision + 1), (status.MemberId, status.IsLeader, status.IsLearner, status.Revision));
        Assert.InRange(status.DatabaseBytesInUse, 1, status.DatabaseBytes);
        Assert.Empty(status.Errors);

        await using var snapshot = await kv.Maintenance.OpenSnapshotAsync();
        using var copy = new MemoryStream();
        await snapshot.CopyToAsync(copy);
        var file = copy.ToArray();
        Assert.Equal(SHA256.HashData(file[..^32]), file[^32..]);
    }

    [Theory, EachServer]
    public async Task A_member_is_added_and_removed(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind);
        await using var kv = new KvClient(server.Url);
        var learner = await kv.Cluster.AddLearnerAsync("http://127.0.0.1:1, http://127.0.0.1:2");
        Assert.True(learner.IsLearner);
        Assert.Equal(["http://127.0.0.1:1", "http://127.0.0.1:2"], learner.PeerUrls);
        await kv.Cluster.UpdateMemberAsync(learner.Id, "http://127.0.0.1:3");
        Assert.Equal(["http://127.0.0.1:3"], (await kv.Cluster.ListMembersAsync()).Single(member => member.Id == learner.Id).PeerUrls);
        Assert.Contains(
            "try again later", (await Assert.ThrowsAsync<KvException>(() => kv.Cluster.PromoteLearnerAsync(learner.Id))).Message, StringComparison.Ordinal);
        Assert.Contains(
            "bad leader transferee", (await Assert.ThrowsAsync<KvException>(() => kv.Cluster.MoveLeaderAsync(1))).Message, StringComparison.Ordinal);
        await kv.Cluster.RemoveMemberAsync(learner.Id);
        Assert.Single(await kv.Cluster.ListMembersAsync());
    }
}
