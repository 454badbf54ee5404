using Akka.Event;
using Kv.Actors.Apply;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.State;

namespace Kv.Actors.Lineages;

/// <summary>Gives a lineage its id: proposes a random id unless another member has, and stores the committed id in the member's identity.</summary>
/// <param name="log">Gets one line when the id is stored.</param>
internal sealed class LineageAgreement(NodeSetup setup, ILoggingAdapter log)
{
    /// <summary>Whether the member's lineage has its id.</summary>
    public bool IsDone => Own.Id != 0;

    private Lineage Own => setup.Member.Status.Lineage;

    /// <summary>Whether a member with this lineage may serve from a state: the state has the member, and is of that lineage.</summary>
    public static bool IsCurrent(StoreRoot root, Lineage own, NodeId self) =>
        root.Members.Find(self) is not null
        && (own == Lineage.None || IsCommitted(root, own) || (own.Tag == Lineage.Empty.Tag && root.Members.All.Any(InitialCluster.IsBootstrapped)));

    /// <summary>Proposes and stores the id if it is due: for a new lineage at once, for data of an earlier release when all members are updated.</summary>
    /// <remarks>The caller has seen a proposal of its own applied, so the state is recent.</remarks>
    /// <returns>None, also if nothing is due yet; or why the proposal failed.</returns>
    /// <exception cref="IOException">The identity cannot be written.</exception>
    public async Task<KvError> AdvanceAsync()
    {
        var root = setup.Member.PublishedState.Current;
        if (!IsCommitted(root, Own) && Next(root) is { } next)
        {
            var entry = new LineageSet { Lineage = next.ToJson(), Replaces = root.Lineage.Id };
            var error = await setup.Proposer.PublishAsync(() => RequestOf(entry, next.KeepsHistory)).ConfigureAwait(false);
            if (error != KvError.None)
            {
                return error;
            }

            root = setup.Member.PublishedState.Current;
        }

        if (!IsDone && IsCommitted(root, Own))
        {
            var agreed = root.Lineage;
            await setup.Shared.Executor.Run("identity", () => setup.ChangeIdentity(identity => identity with { Lineage = agreed })).ConfigureAwait(false);
            setup.Member.Status.Lineage = agreed;
            log.Info("the members have agreed on a lineage", [("lineage", agreed.Description), ("revision", root.Kv.CurrentRevision)]);
        }

        return KvError.None;
    }

    private static InternalRaftRequest RequestOf(LineageSet entry, bool keepsHistory) =>
        keepsHistory ? new InternalRaftRequest { LineageWithHistory = entry } : new InternalRaftRequest { LineageSet = entry };

    private static bool IsCommitted(StoreRoot root, Lineage own) => root.Lineage.Id != 0 && own.Matches(root.Lineage.Tag);

    /// <summary>Returns the lineage to propose; null while a member may be of a release that cannot apply it.</summary>
    private Lineage? Next(StoreRoot root)
    {
        var isMixedBootstrap = Own.Tag == Lineage.Empty.Tag && (setup.Member.HasPeerWithoutLineage || root.Members.All.Any(InitialCluster.IsBootstrapped));
        Lineage next;
        if (Own.IsPending && !isMixedBootstrap)
        {
            next = Own;
        }
        else if (root.DataVersion >= DataVersion.HasLineage && root.Lineage.Id == 0)
        {
            next = Lineage.None;
        }
        else
        {
            return null;
        }

        var token = next.Token;
        if (token.Length == 0 && HasOriginalToken)
        {
            token = setup.Settings.ClusterToken;
        }

        return next.Replacing(root.Lineage) with
        {
            Id = NewIdentity.DrawLineageNumber(~setup.Host.Seed, setup.Identity.Member, setup.Incarnations.Current),
            CreatedAt = Math.Max(0, setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds()),
            Cluster = setup.Identity.Cluster,
            Token = token,
            KeepsHistory = next.KeepsHistory && setup.Member.CanPeersKeepHistory,
        };
    }

    /// <summary>Whether the token in the settings is the one that the ids were computed with. A member that was added later does not have it.</summary>
    private bool HasOriginalToken =>
        setup.Identity.InitialMembers is [var first, ..] && MemberIds.Founding(first.PeerUrls, setup.Settings.ClusterToken) == first.Id;
}
