using Kv.Actors.Apply;
using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Requests;

/// <summary>Records in the cluster's state which learners are replicas. Thread-safe.</summary>
/// <remarks>An older release would stop at that entry. So before the first one, every member must confirm that it supports replicas.</remarks>
internal sealed class ReplicaRegistration(NodeSetup setup, NodeActors actors)
{
    private bool IsEnabled => setup.Member.PublishedState.Current.DataVersion >= DataVersion.HasReplicas;

    /// <summary>Answers the other members' question.</summary>
    public static void ServeTo(PeerRpcHandlers handlers) => handlers.Serve(PeerRpc.SupportsReplicas, static _ => Task.FromResult<PeerReply>(default));

    /// <summary>Checks that all members support replicas.</summary>
    /// <param name="replicaUrls">The peer URLs of the replica, which is not asked.</param>
    /// <returns>Null if they do.</returns>
    public async Task<Obstacle?> CheckMembersAsync(IReadOnlyList<string> replicaUrls)
    {
        if (IsEnabled)
        {
            return null;
        }

        var members = setup.Member.PublishedState.Current.Members;
        var started = members.All.Where(member => member.Name.Length > 0 && member.Id != setup.Member.Status.Self && !member.IsAt(replicaUrls)).ToList();
        var answers = await Task.WhenAll(started.Select(member => AskAsync(member.Id))).ConfigureAwait(false);
        if (Array.IndexOf(answers, KvError.NotCapable) is >= 0 and var older)
        {
            return new Obstacle(StartMessages.ReplicaNeedsUpdate(started[older].Label), IsLasting: true);
        }

        var silent = Array.FindIndex(answers, static error => error != KvError.None);
        return silent < 0 ? null : new Obstacle($"the first replica must learn the release of every member, and {started[silent].Label} does not answer");
    }

    /// <summary>Brings the data version for replicas into force, after <see cref="CheckMembersAsync"/>.</summary>
    /// <returns>Null when it is in force.</returns>
    public Task<Obstacle?> EnableAsync() => IsEnabled ? Task.FromResult<Obstacle?>(null) : ProposeAsync(new ReplicaSet());

    /// <summary>Records that this member is a replica.</summary>
    /// <returns>Null when that is applied.</returns>
    public async Task<Obstacle?> RegisterAsync() =>
        await CheckMembersAsync(setup.Settings.AdvertisePeerUrls).ConfigureAwait(false)
        ?? await ProposeAsync(new ReplicaSet { MemberId = setup.Member.Status.Self.Value }).ConfigureAwait(false);

    private async Task<Obstacle?> ProposeAsync(ReplicaSet entry)
    {
        var applied = await setup.Proposer.ProposeOwnAsync<EmptyResponse>(new InternalRaftRequest { ReplicaSet = entry }).ConfigureAwait(false);
        return applied.Ok ? null : new Obstacle($"the cluster has not recorded the replica: {applied.Error}");
    }

    private async Task<KvError> AskAsync(NodeId member)
    {
        if (setup.Member.Connected.ConnectedSince(member) is null)
        {
            return KvError.Timeout;
        }

        var reply = await setup.CallAsync(actors, member, PeerRpc.SupportsReplicas).ConfigureAwait(false);
        return reply.Error;
    }

    /// <summary>The reason why a replica cannot be recorded.</summary>
    /// <param name="IsLasting">Whether only an update helps.</param>
    public sealed record Obstacle(string Reason, bool IsLasting = false);
}
