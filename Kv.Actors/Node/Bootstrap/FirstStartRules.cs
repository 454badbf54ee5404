using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>The part of <see cref="StartPlan.Decide"/> for a member without data. A running cluster takes precedence over every flag.</summary>
internal sealed class FirstStartRules(DiskFacts disk, KvSettings settings, PeerAnswers peers)
{
    private bool Restores => settings.RestoreFrom.Length > 0;

    private string? WhyNotRestored => disk.Backup?.WhyNot;

    /// <summary>Decides whether the member bootstraps, restores, joins, rejoins or is refused.</summary>
    public StartPlan Decide()
    {
        if (disk.IsRejoining is null)
        {
            return new StartPlan.Gather(StartStep.BeginWithoutData);
        }

        if (disk.IsCopy)
        {
            return new StartPlan.Refuse(new DirectoryNotFoundException("this member holds no data"));
        }

        if (settings.IsReplica)
        {
            return peers.ForJoin is { } reply ? AsReplica(reply) : new StartPlan.Gather(StartStep.AskToJoin);
        }

        var isListed = settings.InitialMembers.Any(member => member.Name == settings.Name);
        if (CheckFlags(isListed) is { } wrong)
        {
            return new StartPlan.Refuse(wrong);
        }

        // Only an initial member may create a cluster: by its flags, or as a member of the backup that it restores.
        var initial = isListed && !settings.JoinsExistingCluster ? NewIdentity.FromFlags(settings) : null;
        if ((initial is not null || Restores) && peers.WhileWaitingForBackups is null)
        {
            return new StartPlan.Gather(StartStep.FindEarlierBackups);
        }

        var running = peers.WhileWaitingForBackups?.List;
        if (running is null && Restores)
        {
            if (disk.Backup is not { } backup)
            {
                return new StartPlan.Gather(StartStep.ReadBackup);
            }

            initial = backup.Plan is { } plan ? plan.Initial : initial;        // an unusable backup is no error yet: a running cluster may have the data
        }

        if (initial is not null)
        {
            if (running is not null)
            {
                return AsInitialMember(initial, running);
            }

            return peers.BeforeBootstrap is { } waited
                ? AsInitialMember(waited.Initial, waited.List)
                : new StartPlan.Gather(StartStep.WaitForOtherMembers, initial);
        }

        if (!isListed && settings.Size.IsGiven && !Restores)
        {
            return RejoinAsNewMember();
        }

        var answer = running ?? peers.ForJoin?.List;
        if (answer is not null)
        {
            return AsJoiningMember(answer);
        }

        return peers.ForJoin is { } asked
            ? new StartPlan.Refuse(StartMessages.NoAnswer(asked.AskedUrls, WhyNotRestored))
            : new StartPlan.Gather(StartStep.AskToJoin);
    }

    /// <summary>Returns etcd's error for an <c>--initial-cluster</c> that does not match this member; null if it does, or need not.</summary>
    private string? CheckFlags(bool isListed)
    {
        if (!isListed)
        {
            return settings.Size.IsGiven || Restores ? null : InitialCluster.CannotFind(settings.Name);
        }

        return settings.JoinsExistingCluster ? null : InitialCluster.CheckFounding(settings.InitialMembers, settings.Name, [.. settings.AdvertisePeerUrls]);
    }

    /// <summary>Decides for a member that may create the cluster.</summary>
    /// <param name="answer">Another member's list; null if no member has answered.</param>
    private StartPlan AsInitialMember(MemberIdentity initial, PeerMessage.MemberListResponse? answer)
    {
        if (answer is not null && FollowCluster(initial, answer) is { } followed)
        {
            return followed;
        }

        var isLate = answer is not null && disk.Stored is { HasServed: true };
        var doubtWithOthers = isLate ? IncarnationRecord.LateStart : IncarnationRecord.FirstStart;
        var doubt = initial.InitialMembers.Length == 1 ? null : doubtWithOthers;
        if (!Restores)
        {
            return disk.EarlierBackups!.Newest is { } newest
                ? new StartPlan.Refuse(StartMessages.BesideBackup(newest))
                : new StartPlan.Bootstrap(initial, doubt);
        }

        return disk.Backup?.Plan switch
        {
            null => new StartPlan.Refuse(new InvalidDataException(WhyNotRestored)),
            { WhyOutdated: { } outdated } => new StartPlan.Refuse(outdated),
            var plan => new StartPlan.Restore(plan.WithInitial(initial), doubt),
        };
    }

    /// <summary>Decides for an initial member that another member has answered.</summary>
    /// <returns>Null if that cluster is only starting, so that this member bootstraps or restores along with it.</returns>
    private StartPlan? FollowCluster(MemberIdentity initial, PeerMessage.MemberListResponse answer)
    {
        var isRunning = MemberLists.IsRunning(answer);
        if (MemberLists.FindSelf(answer, settings) is not { } self)
        {
            if (settings.Size.IsGiven)
            {
                return RejoinAsNewMember();
            }

            return isRunning || MemberLists.IsRestored(answer) ? RefuseNonMember() : null;
        }

        var isInitial = self.Id == initial.Member;
        var hasServed = InitialCluster.IsBootstrapped(self);
        if (MemberLists.IsRestored(answer) && !hasServed && !self.IsLearner)
        {
            var restoresToo = disk.Backup?.Plan is not null && isInitial && answer.SenderLineage.IsPending;
            return restoresToo ? null : JoinRestored(self, answer);
        }

        if (!isRunning)
        {
            return null;
        }

        var wasAdded = !isInitial && !settings.JoinsExistingCluster;
        if (settings.ManagesMembers && (wasAdded || WasReadmitted(self) || hasServed))
        {
            return RejoinWithoutData();
        }

        if (hasServed)
        {
            return new StartPlan.Refuse(StartMessages.HasServed(self.Id, settings));
        }

        if (wasAdded)
        {
            return new StartPlan.Refuse(StartMessages.WasAdded(self.Id));
        }

        return Restores ? JoinRestored(self, answer) : new StartPlan.Bootstrap(initial with { Lineage = answer.SenderLineage }, IncarnationRecord.LateStart);
    }

    /// <summary>Decides for a replica. It only ever joins, so it may have the voters' flags.</summary>
    private StartPlan AsReplica(PeerAnswers.JoinReply reply)
    {
        if (reply.List is not { } answer)
        {
            return new StartPlan.Refuse(reply.AskedUrls.Count == 0 ? StartMessages.ReplicaAlone(settings) : StartMessages.NoAnswer(reply.AskedUrls, null));
        }

        if (!answer.KnowsReplicas)
        {
            return new StartPlan.Refuse(StartMessages.ReplicaNeedsUpdate(MemberLists.SenderOf(answer)));
        }

        if (MemberLists.FindSelf(answer, settings) is not { } self)
        {
            return settings.ManagesMembers ? RejoinAsNewMember() : new StartPlan.Refuse(StartMessages.ReplicaNotAdded(settings));
        }

        if (InitialCluster.IsBootstrapped(self))
        {
            return settings.ManagesMembers ? RejoinWithoutData() : new StartPlan.Refuse(StartMessages.HasServed(self.Id, settings));
        }

        return self.IsLearner
            ? new StartPlan.Join(NewIdentity.FromAnswer(self, answer))
            : new StartPlan.Refuse(StartMessages.ReplicaIsVoter(self.Id, settings));
    }

    /// <summary>Decides for a member that cannot create a cluster.</summary>
    private StartPlan AsJoiningMember(PeerMessage.MemberListResponse answer)
    {
        var self = MemberLists.FindSelf(answer, settings);
        if (self is null && settings.Size.IsGiven)
        {
            return RejoinAsNewMember();
        }

        if (self is null && (Restores || MemberLists.IsRestored(answer)))
        {
            return RefuseNonMember();
        }

        if (self is not null)
        {
            var hasServed = InitialCluster.IsBootstrapped(self);
            if (settings.ManagesMembers && (WasReadmitted(self) || hasServed))
            {
                return RejoinWithoutData();
            }

            if (hasServed)
            {
                return new StartPlan.Refuse(StartMessages.InvalidPeerUrls(answer, StartMessages.HasServed(self.Id, settings)));
            }

            if (settings.ManagesMembers || MemberLists.IsRestored(answer))
            {
                return new StartPlan.Join(NewIdentity.FromAnswer(self, answer));       // its flags date from when it was first added, and may be outdated
            }
        }

        var mismatch = InitialCluster.FindSelf(settings.InitialMembers, answer.Members, settings.Name, out var id);
        if (mismatch is not null)
        {
            return new StartPlan.Refuse(StartMessages.InvalidPeerUrls(answer, $"{mismatch}; {StartMessages.JoinAdvice(self, answer, settings)}"));
        }

        var added = answer.Members.First(member => member.Id == id);
        return new StartPlan.Join(NewIdentity.FromAnswer(added, answer));
    }

    /// <summary>A late member copies the others' data: the backup directory may by now have a newer backup than the one that they restored.</summary>
    private StartPlan.Join JoinRestored(ClusterMember self, PeerMessage.MemberListResponse answer)
    {
        var identity = NewIdentity.FromAnswer(self, answer) with
        {
            MayHaveServed = answer.MayBeBehind || !settings.JoinsExistingCluster,
            BackupSecret = disk.Backup?.Plan?.Backup.Secret ?? "",
        };
        return new StartPlan.Join(identity, SkipsRestore: true);
    }

    /// <summary>Whether the learner at this member's URL was added at the request of an earlier start, and not by an operator.</summary>
    private bool WasReadmitted(ClusterMember self) => self.IsLearner && disk.IsRejoining == true;

    private StartPlan.Rejoin RejoinAsNewMember() => new($"{settings.Name} is not in the cluster");

    private StartPlan.Rejoin RejoinWithoutData() => new($"{settings.DataDir} does not hold this member's data");

    private StartPlan.Refuse RefuseNonMember() => new(StartMessages.NotAMember(settings, WhyNotRestored));
}
