using Akka.Actor;
using Akka.Event;
using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>Determines the identity of a member at its first start: a founder of a new cluster, or one that joins and asks the others.</summary>
internal static class MemberBootstrap
{
    /// <summary>Time after which joining is given up if no member has answered, and founding a cluster that has run before.</summary>
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Time for which a member without data waits until the others take it in again. Whoever supervises its process starts it once more then.</summary>
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Determines the identity.</summary>
    /// <param name="settings">The settings, with the member list of the first start.</param>
    /// <param name="hasState">There is state without an identity, and a new cluster is forced from it: the member is the founder that the list makes it.</param>
    /// <param name="hasServed">The last start found out that the member has served before.</param>
    /// <param name="system">The node's actor system.</param>
    /// <param name="transport">Connects to the members listed.</param>
    /// <param name="incarnation">Numbers what they are asked.</param>
    /// <param name="host">The clock that limits the wait for their answer, among others.</param>
    /// <returns>The identity, and whether others have said that this founder only comes late. Otherwise it may have had data, and the others tell it later.</returns>
    /// <exception cref="InvalidDataException">The list does not fit the member, or the cluster; etcd's words.</exception>
    public static async Task<(MemberIdentity Identity, bool IsLate)> IdentifyAsync(KvSettings settings, bool hasState, bool hasServed, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
    {
        if (settings.ForceNewCluster && !hasState && transport is NoPeerTransport && OthersOf(settings).Count > 0)
        {
            throw new DirectoryNotFoundException("this member holds no data");     // the copy that recover reads: it would wait for the others for ever
        }

        if (settings.Size.IsGiven && !hasState && !settings.InitialMembers.Any(member => member.Name == settings.Name))
        {
            return (await RejoinAsync(settings, [], IsNew(settings), system, transport, incarnation, host).ConfigureAwait(false), false);
        }

        var founder = CreateFounder(settings);
        if (settings.JoinsExistingCluster && !hasState)
        {
            return (await JoinAsync(settings, system, transport, incarnation, host).ConfigureAwait(false), false);
        }

        if (InitialCluster.CheckFounding(settings.InitialMembers, settings.Name, [.. settings.AdvertisePeerUrls]) is { } wrong)
        {
            throw new InvalidDataException(wrong);
        }

        if (settings.InitialMembers.Count > 1 && !hasState)
        {
            var (answer, founding) = await new FoundingWait(settings, founder, hasServed, system, transport, incarnation, host).RunAsync().ConfigureAwait(false);
            if (answer is not null && settings.ManagesMembers && HasServedHere(answer, founder.Member, settings))
            {
                return (await RejoinAsync(settings, [], $"{settings.DataDir} does not hold this member's data", system, transport, incarnation, host).ConfigureAwait(false), false);
            }

            if (answer is not null && settings.Size.IsGiven && FindHere(answer, settings) is null)
            {
                return (await RejoinAsync(settings, [], IsNew(settings), system, transport, incarnation, host).ConfigureAwait(false), false);
            }

            RefuseReturnWithoutData(answer, founder.Member, settings);
            if (answer is not null)
            {
                var isRunning = answer.Members.Any(InitialCluster.IsBootstrapped);
                return (settings.RestoreFrom.Length > 0 && isRunning ? BeginWithoutBackup(founder, answer, system) : founder, isRunning || hasServed);      // the others take it in
            }

            founder = founding!;
        }

        if (settings.RestoreFrom.Length == 0 && !hasState)
        {
            BackupGuard.Check(host.Disk, settings.Backup, BackupOwner.Of(settings, founder.Cluster));
        }

        return (founder, false);
    }

    /// <summary>Creates the identity that the member list gives a founder: the ids of member and cluster follow from the list, as in etcd.</summary>
    /// <exception cref="InvalidDataException">The member is not in the list.</exception>
    public static MemberIdentity CreateFounder(KvSettings settings)
    {
        var founders = InitialCluster.CreateMembers(settings.InitialMembers, settings.ClusterToken);
        var self = founders.FirstOrDefault(founder => founder.Name == settings.Name)?.Id ?? throw new InvalidDataException(InitialCluster.CannotFind(settings.Name));
        return new MemberIdentity(self, MemberIds.Cluster(founders.Select(static founder => founder.Id)), founders, []);
    }

    /// <summary>Has a founder that comes late get the others' data: a directory of backups may have a newer one by now than they began with.</summary>
    private static MemberIdentity BeginWithoutBackup(MemberIdentity founder, PeerMessage.MemberListResponse answer, ActorSystem system)
    {
        Logging.GetLogger(system, nameof(MemberBootstrap)).Info("the cluster runs already: this member gets its data from the others, and restores no backup");
        return founder with { Founders = [], Known = answer.Members };
    }

    /// <summary>
    /// Takes a member in that has lost its data, or cannot use them, or never had any: waits until the others have put a learner with a new id in its place, or added one. The old id is gone then, with all
    /// that it has voted and acknowledged.
    /// </summary>
    /// <param name="settings">The settings.</param>
    /// <param name="known">Members that the lost data named, where the settings name no others.</param>
    /// <param name="reason">Why the member begins without data.</param>
    /// <param name="system">The node's actor system.</param>
    /// <param name="transport">Connects to the members.</param>
    /// <param name="incarnation">Numbers what they are asked.</param>
    /// <param name="host">The clock, among others.</param>
    /// <exception cref="InvalidDataException">There are no others, or they have not done so in time; the message has their reason.</exception>
    public static async Task<MemberIdentity> RejoinAsync(
        KvSettings settings, IEnumerable<ClusterMember> known, string reason, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
    {
        var log = Logging.GetLogger(system, nameof(MemberBootstrap));
        const string Silence = "no other member answers";
        var (wait, others, decided) = (Silence, OthersOf(settings), host.Clock.GetTimestamp());
        if (others.Count == 0)
        {
            others = [.. known.Where(member => !member.PeerUrls.Intersect(settings.AdvertisePeerUrls).Any()).Select(static member => new InitialMember(member.Name, member.PeerUrls))];
        }

        if (others.Count == 0)
        {
            throw new InvalidDataException($"{reason}. There is no other member that could take this one in again. To save what is left: {RecoveryAdvice.Save(settings.DataDir, settings.WalDir)}");
        }

        log.Warning("this member asks the others to take it in without data: {0}", reason);
        var ask = new PeerMessage.MemberListRequest([.. settings.AdvertisePeerUrls], incarnation.Value) { Rejoins = true, Name = settings.Name };
        var patience = settings.Size.IsGiven ? Timeout.InfiniteTimeSpan : RejoinTimeout;       // members join one at a time, which may take as long as their data do
        var answer = await AskAsync(others, ask, message => message is PeerMessage.MemberListResponse list && IsTakenIn(list), patience, system, transport, host).ConfigureAwait(false)
            ?? throw new InvalidDataException($"{reason}. The other members have not taken this one in again within {RejoinTimeout.TotalMinutes:0} minutes: {wait}. To replace it by hand: {RecoveryAdvice.Replace(settings.DataDir, settings.WalDir, name: settings.Name, peerUrls: settings.AdvertisePeerUrls)}");
        var self = FindHere(answer, settings)!;
        log.Info("the others have taken this member in: its new id is {0}", self.Id);
        return new MemberIdentity(self.Id, answer.Cluster, [], answer.Members) { Rejoined = true, StaysLearner = !settings.Size.IsGiven && UnusableData.WasLearner(host.Disk, settings.DataDir) };

        bool IsTakenIn(PeerMessage.MemberListResponse answer)
        {
            if (answer.Wait.Length > 0 && answer.Wait != wait)
            {
                wait = answer.Wait;
                log.Warning("this member waits to be taken in: {0}", wait);
            }
            else if (wait == Silence)
            {
                wait = "those that answer do not decide it: there is no leader, or it does not have kv.cluster.manage";
            }

            if (answer.Wait.Length > 0)
            {
                decided = host.Clock.GetTimestamp();
            }
            else if (host.Clock.GetElapsedTime(decided) >= JoinTimeout)
            {
                decided = host.Clock.GetTimestamp();
                log.Warning(
                    "this member waits to be taken in: member {0} has data, but knows no leader with kv.cluster.manage. If the data of a majority are gone for good, stop that member and run kvactors recover there", answer.From);
            }

            var here = FindHere(answer, settings);
            if (here is { IsLearner: true } && InitialCluster.IsBootstrapped(here))
            {
                UnusableData.NoteLearner(host.Disk, settings.DataDir);             // its new id is one in any case
            }

            return here is not null && !InitialCluster.IsBootstrapped(here);
        }
    }

    /// <summary>Whether the cluster has a member at these URLs that has served, or one with another id than the flags give: this is no first start.</summary>
    private static bool HasServedHere(PeerMessage.MemberListResponse answer, NodeId founder, KvSettings settings) =>
        answer.Members.Any(InitialCluster.IsBootstrapped) && FindHere(answer, settings) is { } here && (here.Id != founder || InitialCluster.IsBootstrapped(here));

    /// <summary>
    /// Refuses to found a cluster again with a member that was part of it and lost its data: the others rely on votes and
    /// acknowledgements that it no longer remembers. If nobody answers, the others are at their first start too.
    /// </summary>
    private static void RefuseReturnWithoutData(PeerMessage.MemberListResponse? answer, NodeId self, KvSettings settings)
    {
        if (answer is null || !answer.Members.Any(InitialCluster.IsBootstrapped))
        {
            return;
        }

        var known = answer.Members.FirstOrDefault(member => member.Id == self) ?? FindHere(answer, settings);
        if (known is not null && InitialCluster.IsBootstrapped(known))
        {
            throw new InvalidDataException(HasServed(known.Id, settings));
        }

        if (known?.Id != self)
        {
            throw new InvalidDataException("the cluster runs already, and this member cannot found it again. " + (known is null
                ? $"It is not one of it, or no longer: {RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls)}"
                : $"It was added as {known.Id}: start it with the flags that etcdctl member add printed, --initial-cluster-state=existing among them"));
        }
    }

    /// <summary>Asks the other listed members for the member list; null when none answers in time.</summary>
    public static Task<PeerMessage.MemberListResponse?> AskAsync(
        KvSettings settings, TimeSpan timeout, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host) =>
        AskAsync(OthersOf(settings), new PeerMessage.MemberListRequest([.. settings.AdvertisePeerUrls], incarnation.Value), static message => message is PeerMessage.MemberListResponse, timeout, system, transport, host);

    /// <summary>Asks some members until an answer, or another member's question, is enough; null without an answer.</summary>
    public static async Task<PeerMessage.MemberListResponse?> AskAsync(
        IReadOnlyList<InitialMember> others, PeerMessage.MemberListRequest ask, Predicate<PeerMessage> isEnough, TimeSpan timeout, ActorSystem system, IPeerTransport transport,
        HostServices host)
    {
        var answered = host.Executor.Promise<PeerMessage.MemberListResponse?>();
        var stopped = host.Executor.Promise();
        var asking = system.ActorOf(ActorProps.Of(() => new JoinActor(others, ask, transport, isEnough, answered, stopped)));         // without a name: Akka frees that of the one before a little later
        try
        {
            return await answered.Task.WaitAsync(timeout, host.Clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
        }
        finally
        {
            system.Stop(asking);
            await stopped.Task.WaitAsync(JoinTimeout, host.Clock).ConfigureAwait(false);
        }
    }

    private static string IsNew(KvSettings settings) => $"{settings.Name} is not in the cluster yet, or no longer";

    /// <summary>The listed members other than this one.</summary>
    public static IReadOnlyList<InitialMember> OthersOf(KvSettings settings) => [.. settings.InitialMembers.Where(member => member.Name != settings.Name)];

    /// <summary>Finds the member whose peer URLs this one has.</summary>
    private static ClusterMember? FindHere(PeerMessage.MemberListResponse answer, KvSettings settings) =>
        answer.Members.FirstOrDefault(member => member.PeerUrls.Intersect(settings.AdvertisePeerUrls).Any());

    /// <summary>Why a member without data does not start: it has served before. Ends with the way back.</summary>
    public static string HasServed(NodeId member, KvSettings settings) => InitialCluster.AlreadyBootstrapped(member) + WayBack(member, settings);

    /// <summary>The way back for a member that has served and comes without data.</summary>
    private static string WayBack(NodeId self, KvSettings settings) =>
        $", and {settings.DataDir} does not hold its data: mount them or bring them back. If they are lost: etcdctl member remove {self}; {RecoveryAdvice.Join(settings.Name, settings.AdvertisePeerUrls)}";

    private static async Task<MemberIdentity> JoinAsync(KvSettings settings, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
    {
        var answer = await AskAsync(settings, JoinTimeout, system, transport, incarnation, host).ConfigureAwait(false)
            ?? throw new InvalidDataException(
                "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs: "
                + string.Join(',', settings.InitialMembers.Where(member => member.Name != settings.Name).SelectMany(static other => other.PeerUrls)));
        if (settings.ManagesMembers && FindHere(answer, settings) is { } served && InitialCluster.IsBootstrapped(served))
        {
            return await RejoinAsync(settings, [], $"{settings.DataDir} does not hold this member's data", system, transport, incarnation, host).ConfigureAwait(false);
        }

        if (settings.Size.IsGiven && FindHere(answer, settings) is null)
        {
            return await RejoinAsync(settings, [], IsNew(settings), system, transport, incarnation, host).ConfigureAwait(false);
        }

        string Advice(string mismatch) => FindHere(answer, settings) is { } here && mismatch == InitialCluster.AlreadyBootstrapped(here.Id)
            ? WayBack(here.Id, settings)
            : "; the flags have to be those that etcdctl member add printed";
        return InitialCluster.FindSelf(settings.InitialMembers, answer.Members, settings.Name, out var self) is { } mismatch
            ? throw new InvalidDataException(
                $"error validating peerURLs {{ClusterID:{answer.Cluster} Members:[{string.Join(' ', answer.Members.Select(static member => string.Join(',', member.PeerUrls)))}]}}: {mismatch}{Advice(mismatch)}")
            : new MemberIdentity(self, answer.Cluster, [], answer.Members);
    }
}
