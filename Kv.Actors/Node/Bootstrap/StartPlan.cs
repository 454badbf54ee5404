using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The plan for a member's start. The decision is a pure function; docs/internals/start-up.md shows it as a table.</summary>
/// <remarks>
/// Most starts need only a few facts, and gathering the others would wait or write. So <see cref="Decide"/> returns <see cref="Gather"/> until it has
/// the facts that it needs. <see cref="LockedDirectory"/> and <see cref="MemberStart"/> gather them and carry out the result.
/// </remarks>
internal abstract record StartPlan
{
    private StartPlan()
    {
    }

    /// <summary>Decides how a member starts, or which fact is needed next.</summary>
    /// <param name="settings">The settings; they must not change once the directory is locked.</param>
    public static StartPlan Decide(DiskFacts disk, KvSettings settings, PeerAnswers peers)
    {
        if (disk.IsEtcdDirectory)
        {
            return new Migrate();
        }

        if (disk.Markers is not { } markers)
        {
            return new Gather(StartStep.LockDirectory);
        }

        if (markers.InterruptedCommand is { } command)
        {
            return new Refuse(SetAsideData.Interrupted(command, settings.DataDir));
        }

        if (markers.Split is { } split && !settings.ForceNewCluster)
        {
            return new Refuse(split);
        }

        if (disk.Stored is not { } stored)
        {
            return new Gather(StartStep.ReadIdentity);
        }

        if (!settings.ForceNewCluster && CheckIdentity(stored, settings, peers) is { } objection)
        {
            return objection;
        }

        if (disk.Log is not { } log)
        {
            return new Gather(StartStep.OpenLog, stored.Identity);
        }

        if (log.Failure is { } failure)
        {
            var reason = failure switch                        // without the advice, which a member that is repaired does not need
            {
                LostStateException lost => lost.What,
                DamagedFileException { InnerException: DamagedFileException cause } => cause.Message,
                _ => failure.Message,
            };
            return MayRejoin(settings) ? new Rejoin(reason, new OldData(stored.Identity, MayBeLastCopy: true)) : new Refuse(failure);
        }

        return stored.Identity is not null || log.LacksIdentity
            ? new Resume(stored.Identity, settings.ForceNewCluster)
            : new FirstStartRules(disk, settings, peers).Decide();
    }

    /// <summary>Whether the cluster may readmit this member without its data.</summary>
    public static bool MayRejoin(KvSettings settings) => settings.ManagesMembers && !settings.ForceNewCluster;

    /// <summary>Checks that the stored identity is intact and belongs to this member. A forced start skips all of these checks.</summary>
    /// <returns>Null if the start continues with the log.</returns>
    private static StartPlan? CheckIdentity(DiskFacts.StoredIdentity stored, KvSettings settings, PeerAnswers peers)
    {
        if (stored.Unusable is { } reason && MayRejoin(settings))
        {
            return new Rejoin(reason, new OldData(stored.Identity, MayBeLastCopy: false));
        }

        if (stored.Damage is { } damage)
        {
            return MayRejoin(settings) ? new Rejoin(damage.Message, new OldData(null, MayBeLastCopy: true)) : new Refuse(damage);
        }

        if (stored.Identity is not { } identity)
        {
            return null;
        }

        if (identity.Removed)
        {
            return MayRejoin(settings)
                ? new Rejoin(StartMessages.HoldsRemovedMember(settings), new OldData(identity, MayBeLastCopy: true))
                : new Refuse(StartMessages.Removed(settings));
        }

        if (ForeignData.WhyOtherMember(identity, settings) is { } otherMember)
        {
            return new Refuse(otherMember);
        }

        if (!ForeignData.MayBeOtherCluster(identity, settings))
        {
            return null;
        }

        return peers.ConfiguredCluster switch
        {
            null => new Gather(StartStep.AskClusterId),
            { List: { } list } when list.Cluster != identity.Cluster => new Refuse(ForeignData.OtherCluster(identity, list.Cluster, settings)),
            _ => null,
        };
    }

    /// <summary>No decision yet: run a step, and decide again.</summary>
    /// <param name="Step">The step that gathers the missing fact.</param>
    /// <param name="Member">The identity that the step works with, if it needs one.</param>
    public sealed record Gather(StartStep Step, MemberIdentity? Member = null) : StartPlan;

    /// <summary>Convert etcd's data directory, and decide again.</summary>
    public sealed record Migrate : StartPlan;

    /// <summary>Continue with the data in the directory.</summary>
    /// <param name="Identity">The stored identity; null only in a forced start, where the flags then name the member.</param>
    /// <param name="ForcesNewCluster">Whether the member continues as a cluster of one, with a new lineage.</param>
    public sealed record Resume(MemberIdentity? Identity, bool ForcesNewCluster) : StartPlan;

    /// <summary>Begin an empty log with the initial members.</summary>
    /// <param name="Identity">The identity that the flags give this member.</param>
    /// <param name="Doubt">Why the member must hear from the others before it votes; null if it need not.</param>
    public sealed record Bootstrap(MemberIdentity Identity, string? Doubt) : StartPlan;

    /// <summary>Begin a new cluster from a backup.</summary>
    /// <param name="Plan">The backup and the members.</param>
    /// <param name="Doubt">Why the member must hear from the others before it votes; null if it need not.</param>
    public sealed record Restore(RestorePlan Plan, string? Doubt) : StartPlan;

    /// <summary>Take the id that the cluster already has for this member, and get the data from the other members.</summary>
    /// <param name="Identity">The identity from the cluster's member list.</param>
    /// <param name="SkipsRestore">Whether the member would have restored or bootstrapped if the cluster had not been there.</param>
    public sealed record Join(MemberIdentity Identity, bool SkipsRestore = false) : StartPlan;

    /// <summary>Ask the cluster to admit this member under a new id, and get the data from the other members.</summary>
    /// <param name="Reason">Why the member has no usable data.</param>
    /// <param name="Old">The data to set aside once the member is admitted; null if there is none.</param>
    public sealed record Rejoin(string Reason, OldData? Old = null) : StartPlan;

    /// <summary>Do not start.</summary>
    /// <param name="Error">The exception that the start throws.</param>
    public sealed record Refuse(Exception Error) : StartPlan
    {
        /// <summary>Refuses with an <see cref="InvalidDataException"/>.</summary>
        public Refuse(string reason)
            : this(new InvalidDataException(reason))
        {
        }

        /// <summary>The reason and the remedy, for the operator.</summary>
        public string Reason => Error.Message;
    }

    /// <summary>The data that a member cannot continue with.</summary>
    /// <param name="Identity">Its identity; null if that is missing or damaged.</param>
    /// <param name="MayBeLastCopy">Whether the member must keep it rather than join a cluster that was bootstrapped empty.</param>
    public sealed record OldData(MemberIdentity? Identity, bool MayBeLastCopy);
}
