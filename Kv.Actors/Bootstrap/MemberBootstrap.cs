using Akka.Event;
using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>The decision on the start of a member without data.</summary>
/// <param name="Identity">Its identity. One with initial members bootstraps or restores the cluster; any other gets its data from the others.</param>
/// <param name="Doubt">Why it must hear from the others before it votes; null if it need not.</param>
/// <param name="Restore">The backup to restore; null for none.</param>
internal sealed record FirstStart(MemberIdentity Identity, string? Doubt = null, RestorePlan? Restore = null);

/// <summary>Determines how a member without data starts: it bootstraps a cluster, restores a backup, or joins the others. A running cluster comes before any flag.</summary>
/// <param name="settings">The settings, with the member list of the first start.</param>
/// <param name="peers">Asks the other members.</param>
/// <param name="host">The clock and the disk.</param>
/// <param name="log">Says what the member waits for.</param>
internal sealed class MemberBootstrap(KvSettings settings, PeerQuestions peers, HostServices host, ILoggingAdapter log)
{
    private readonly bool _restores = settings.RestoreFrom.Length > 0;
    private RestorePlan? _plan;
    private string? _notRestored;

    /// <summary>Creates the identity that the flags give an initial member: the ids of member and cluster follow from the list, as in etcd.</summary>
    /// <exception cref="InvalidDataException">The member is not in the list.</exception>
    public static MemberIdentity CreateFounder(KvSettings settings)
    {
        var founders = InitialCluster.CreateMembers(settings.InitialMembers, settings.ClusterToken);
        var self = founders.FirstOrDefault(founder => founder.Name == settings.Name)?.Id ?? throw new InvalidDataException(InitialCluster.CannotFind(settings.Name));
        return new MemberIdentity(self, MemberIds.Cluster(founders.Select(static founder => founder.Id)), founders, []) { Lineage = Lineage.Empty };
    }

    /// <summary>Creates the identity of a member that takes its id from another member's list.</summary>
    public static MemberIdentity Joined(ClusterMember self, PeerMessage.MemberListResponse answer) =>
        new(self.Id, answer.Cluster, [], answer.Members) { Lineage = answer.SenderLineage, MayHaveServed = answer.MayBeBehind };

    /// <summary>Finds the member whose peer URLs this one has.</summary>
    public static ClusterMember? FindHere(PeerMessage.MemberListResponse answer, KvSettings settings) =>
        answer.Members.FirstOrDefault(member => member.IsAt(settings.AdvertisePeerUrls));

    /// <summary>Why a member without data does not start: it has served before. Ends with the way back.</summary>
    public static string HasServed(NodeId member, KvSettings settings) => InitialCluster.AlreadyBootstrapped(member) + WayBack(member, settings);

    /// <summary>Decides, after asking the other members.</summary>
    /// <param name="hasServed">The last start found out that the member has served before.</param>
    /// <exception cref="InvalidDataException">The member cannot start; the message says why, in etcd's words where it has some.</exception>
    public async Task<FirstStart> RunAsync(bool hasServed)
    {
        var isListed = settings.InitialMembers.Any(member => member.Name == settings.Name);
        var flagged = isListed || !(settings.Size.IsGiven || _restores) ? CreateFounder(settings) : null;
        if (flagged is not null && !settings.JoinsExistingCluster
            && InitialCluster.CheckFounding(settings.InitialMembers, settings.Name, [.. settings.AdvertisePeerUrls]) is { } wrong)
        {
            throw new InvalidDataException(wrong);
        }

        var initial = settings.JoinsExistingCluster ? null : flagged;
        var answer = initial is not null || _restores ? await WaitForBackupDirectoryAsync().ConfigureAwait(false) : null;
        if (answer is null && _restores)
        {
            initial = PlanRestore(initial);
        }

        if (initial is null)
        {
            return !isListed && settings.Size.IsGiven && !_restores ? await RejoinAsync(IsNew).ConfigureAwait(false) : await JoinAsync(answer).ConfigureAwait(false);
        }

        var owner = BackupOwner.Of(settings, initial.Cluster);
        if (answer is null)
        {
            var hasBackups = !_restores && BackupGuard.Find(host.Disk, settings.Backup, owner) is not null;
            var wait = new BootstrapWait(settings, peers, new ClusterSize(settings.Size, host, log), log);
            (answer, initial) = await wait.RunAsync(initial, hasServed, hasBackups).ConfigureAwait(false);
        }

        if (answer is not null && await FollowAsync(answer, initial).ConfigureAwait(false) is { } start)
        {
            return start;
        }

        if (!_restores)
        {
            BackupGuard.Check(host.Disk, settings.Backup, owner);
        }

        var doubt = initial.Founders.Length == 1 ? null : answer is not null && hasServed ? IncarnationRecord.LateStart : IncarnationRecord.FirstStart;
        var plan = _restores ? (_plan ?? throw new InvalidDataException(_notRestored)).WithInitial(initial) : null;
        plan?.RefuseIfOutdated();
        return new FirstStart(initial, doubt, plan);
    }

    private string IsNew => $"{settings.Name} is not in the cluster";

    private static bool IsRunning(PeerMessage.MemberListResponse answer) => answer.Members.Any(InitialCluster.IsBootstrapped);

    private static bool IsRestored(PeerMessage.MemberListResponse answer) => answer.SenderLineage.Origin is not (LineageOrigin.Update or LineageOrigin.Bootstrap);

    /// <summary>The way back for a member that has served and comes without data.</summary>
    private static string WayBack(NodeId self, KvSettings settings) =>
        $", and {settings.DataDir} does not hold its data: mount the volume of {settings.Name}. If the data is lost: etcdctl member remove {self}; "
        + RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls);

    /// <summary>Waits while the backup directory is missing: only its backups tell a first start from the loss of all data.</summary>
    /// <returns>The answer of a running cluster, which needs no backup; null once the directory is there.</returns>
    private async Task<PeerMessage.MemberListResponse?> WaitForBackupDirectoryAsync()
    {
        var directory = settings.Backup.Directory;
        for (var round = 0; directory.Length > 0 && !host.Disk.DirectoryExists(directory); round++)
        {
            if (round % 10 == 0)
            {
                log.Warning("this member has no data, and waits for the backup directory before it starts a new cluster: mount or create {0}", directory);
            }

            var answer = await peers.AskAsync(peers.Question, static message => message is PeerMessage.MemberListResponse list && IsRunning(list), peers.ListenTime)
                .ConfigureAwait(false);
            if (answer is not null)
            {
                return answer;
            }

            host.Stopping.ThrowIfCancellationRequested();
        }

        return null;
    }

    /// <summary>Reads which members the backup gives. A backup that cannot be used is no error yet: a running cluster may have the data.</summary>
    /// <returns>The identity that this member restores with; null if it has to join.</returns>
    private MemberIdentity? PlanRestore(MemberIdentity? flagged)
    {
        try
        {
            _plan = RestorePlan.Create(host.Disk, settings, current: null);
        }
        catch (Exception unusable) when (unusable is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            _notRestored = unusable.Message;
            return flagged;
        }

        peers.Add(_plan.Members);
        _notRestored = _plan.WhyNotHere;
        return _plan.Initial;
    }

    /// <summary>Follows the cluster that has answered an initial member; null if that cluster is only starting, and this member bootstraps or restores with it.</summary>
    private async Task<FirstStart?> FollowAsync(PeerMessage.MemberListResponse answer, MemberIdentity initial)
    {
        var (here, isRunning) = (FindHere(answer, settings), IsRunning(answer));
        if (here is null)
        {
            return settings.Size.IsGiven ? await RejoinAsync(IsNew).ConfigureAwait(false)
                : isRunning || IsRestored(answer) ? throw NotAMember()
                : null;
        }

        var isInitial = here.Id == initial.Member;
        if (IsRestored(answer) && !InitialCluster.IsBootstrapped(here) && !here.IsLearner)
        {
            return _plan is not null && isInitial && answer.SenderLineage.IsPending ? null : JoinRestored(here, answer);
        }

        if (!isRunning)
        {
            return null;
        }

        var isAdded = !isInitial && !settings.JoinsExistingCluster;
        if (settings.ManagesMembers && (isAdded || WasReadmitted(here) || InitialCluster.IsBootstrapped(here)))
        {
            return await RejoinAsync($"{settings.DataDir} does not hold this member's data").ConfigureAwait(false);
        }

        if (InitialCluster.IsBootstrapped(here))
        {
            throw new InvalidDataException(HasServed(here.Id, settings));
        }

        if (isAdded)
        {
            throw new InvalidDataException(
                $"the cluster runs already, and this member cannot bootstrap it again. It was added as {here.Id}: "
                + "start it with the flags that etcdctl member add printed, --initial-cluster-state=existing among them");
        }

        return _restores ? JoinRestored(here, answer) : new FirstStart(initial with { Lineage = answer.SenderLineage }, IncarnationRecord.LateStart);
    }

    /// <summary>Has a member that comes late get the others' data: a directory of backups may have a newer one by now than they began with.</summary>
    private FirstStart JoinRestored(ClusterMember here, PeerMessage.MemberListResponse answer)
    {
        log.Info("the cluster runs already: this member gets its data from the others, and restores no backup");
        return new FirstStart(Joined(here, answer) with { MayHaveServed = answer.MayBeBehind || !settings.JoinsExistingCluster });
    }

    /// <summary>Whether the learner at this member's URL answers a request of an earlier start, which ended before it had stored the new id.</summary>
    private bool WasReadmitted(ClusterMember here) => here.IsLearner && UnusableData.IsRejoining(host.Disk, settings.DataDir);

    private InvalidDataException NotAMember() => new(
        "the cluster runs already, and this member cannot bootstrap it again. It is not one of it, or no longer: "
        + RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls) + NotRestored);

    private string NotRestored => _notRestored is null ? "" : $". This member restores no backup: {_notRestored}";

    private async Task<FirstStart> RejoinAsync(string reason)
    {
        UnusableData.NoteRejoining(host.Disk, settings.DataDir);
        return new FirstStart(await new Readmission(settings, peers, host, log).RunAsync(reason).ConfigureAwait(false));
    }

    private async Task<FirstStart> JoinAsync(PeerMessage.MemberListResponse? known)
    {
        var answer = known ?? await peers.AskAsync(PeerQuestions.JoinTimeout).ConfigureAwait(false) ?? throw new InvalidDataException(
            "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs: "
            + string.Join(',', peers.Others.SelectMany(static other => other.PeerUrls)) + NotRestored);
        var here = FindHere(answer, settings);
        if (here is null ? settings.Size.IsGiven : settings.ManagesMembers && (WasReadmitted(here) || InitialCluster.IsBootstrapped(here)))
        {
            return await RejoinAsync(here is null ? IsNew : $"{settings.DataDir} does not hold this member's data").ConfigureAwait(false);
        }

        if (here is not null && InitialCluster.IsBootstrapped(here))
        {
            throw new InvalidDataException(Invalid(answer, HasServed(here.Id, settings)));
        }

        if (here is not null && (settings.ManagesMembers || IsRestored(answer)))
        {
            return new FirstStart(Joined(here, answer));       // the flags are those of the day that it was first added
        }

        if (here is null && (_restores || IsRestored(answer)))
        {
            throw NotAMember();
        }

        return InitialCluster.FindSelf(settings.InitialMembers, answer.Members, settings.Name, out var self) is { } mismatch
            ? throw new InvalidDataException(Invalid(answer, $"{mismatch}; {JoinAdvice(here, answer)}"))
            : new FirstStart(Joined(answer.Members.First(member => member.Id == self), answer));
    }

    private string JoinAdvice(ClusterMember? here, PeerMessage.MemberListResponse answer)
    {
        if (here is null)
        {
            return $"the cluster has no member at this one's peer URL: {RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls)}";
        }

        var members = answer.Members.Select(member => new InitialMember(member == here ? settings.Name : member.Name.Length > 0 ? member.Name : $"{member.Id}", member.PeerUrls));
        return $"the flags have to be those that etcdctl member add printed: use --initial-cluster={InitialCluster.Text(members)}";
    }

    private static string Invalid(PeerMessage.MemberListResponse answer, string why) =>
        $"error validating peerURLs {{ClusterID:{answer.Cluster} Members:[{string.Join(' ', answer.Members.Select(static member => string.Join(',', member.PeerUrls)))}]}}: {why}";
}
