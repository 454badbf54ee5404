using Kv.Actors.Peers;
using Kv.Persistence.Io;
using Kv.Simulation.Machines;
using Kv.Simulation.Recovery;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs for the checks of recovery runs. Each names its episodes, so that few seeds are needed, and the check that must find it.</summary>
internal static class PlantedRecoveryFaults
{
    private const string HiddenLineage = "a route that gives each message the receiver's lineage, and drops the comparison of member lists";

    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a stale member stops a restored cluster", HiddenLineage,
            Plan(static world => world.Rewrite = HidesLineage, Episode.Grow, Episode.LoseVolume, Episode.RestoreBackup), 15)
        {
            Rule = RecoveryRun.StopRule,
        },
        new("a cluster that grew from one member splits", HiddenLineage,
            Plan(static world => world.Rewrite = HidesLineage, Episode.Grow, Episode.LoseVolume), 80)
        {
            Rule = SplitChecker.Rule,
        },
        new("the loser of a split serves again after a restart", "a disk that hides the file kvactors-split, on a member that nobody reaches afterwards",
            Plan(ForgetsSplit, Episode.Grow, Episode.LoseVolume), 80)
        {
            Rule = SplitChecker.Rule,
        },
        new("a restore deletes the data that it replaces", "a disk that deletes a file instead of setting it aside",
            Plan(static world => world.Mount = static (local, shared) => new DeletesSetAsideFiles(local, shared), Episode.Grow, Episode.RestoreBackup), 1)
        {
            Rule = LastCopyChecker.Rule,
        },
    ];

    private static SimPlan Plan(Action<SimWorld> plant, params Episode[] episodes) => SimPlan.Recovery with { Plant = plant, Episodes = episodes };

    private static IEnumerable<PeerMessage> HidesLineage(SimProcess from, SimMachine to, PeerMessage message)
    {
        if (to.Process?.Node?.Status.Lineage is not { } lineage)
        {
            return [message];
        }

        // A running member asks for another's list only to compare their histories.
        return message is PeerMessage.MemberListResponse ? [] : [message with { Lineage = lineage.Tag }];
    }

    private static void ForgetsSplit(SimWorld world)
    {
        world.Mount = static (local, shared) => new HidesSplitMarker(local, shared);
        world.Rewrite = static (_, to, message) => to.Disk.FileExists($"/{to.Name}/member/kvactors-split") ? [] : [message];
    }

    private sealed class HidesSplitMarker(IDisk local, IDisk shared) : MountedDisk(local, shared)
    {
        public override bool FileExists(string path) => !path.EndsWith("/kvactors-split", StringComparison.Ordinal) && base.FileExists(path);
    }

    private sealed class DeletesSetAsideFiles(IDisk local, IDisk shared) : MountedDisk(local, shared)
    {
        public override void Rename(string from, string to)
        {
            if (to.Contains(".set-aside", StringComparison.Ordinal))
            {
                Delete(from);
            }
            else
            {
                base.Rename(from, to);
            }
        }
    }
}
