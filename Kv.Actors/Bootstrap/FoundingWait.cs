using Akka.Actor;
using Akka.Event;
using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>The wait of a listed member without data, until another member answers or it may found the cluster.</summary>
/// <remarks>
/// The pods of a StatefulSet are all started alike, those too that are to join a cluster of one. So only the first of them founds a cluster, and only when each of the others has said that it
/// has no data. Any other member founds after a short silence, and learns from its handshakes whether that was right.
/// </remarks>
/// <param name="settings">The settings, with the member list of the first start.</param>
/// <param name="founder">The identity that the list gives this member.</param>
/// <param name="hasServed">The last start found out that the member has served before.</param>
/// <param name="system">The node's actor system.</param>
/// <param name="transport">Connects to the members listed.</param>
/// <param name="incarnation">Numbers what they are asked.</param>
/// <param name="host">The clock and the disk, among others.</param>
internal sealed class FoundingWait(KvSettings settings, MemberIdentity founder, bool hasServed, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
{
    /// <summary>Time within which all pods have to say that they have no data; each does so twice a second.</summary>
    private static readonly TimeSpan _rollCall = TimeSpan.FromSeconds(3);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, nameof(MemberBootstrap));
    private readonly ClusterSize _size = new(settings.Size, host, Logging.GetLogger(system, nameof(ClusterSize)));

    /// <summary>Waits.</summary>
    /// <returns>Another member's answer, or else the identity to found the cluster with.</returns>
    public async Task<(PeerMessage.MemberListResponse? Answer, MemberIdentity? Founding)> RunAsync()
    {
        var first = settings.InitialMembers[0].Name;
        if (_size.HasNames && first != settings.Name)
        {
            _log.Info("this member waits for another one: {0} founds the cluster", first);
            return (await AskAsync(Timeout.InfiniteTimeSpan, static _ => false).ConfigureAwait(false), null);
        }

        var hasBackups = settings.RestoreFrom.Length == 0 && BackupGuard.Find(host.Disk, settings.Backup, BackupOwner.Of(settings, founder.Cluster)) is not null;        // which then refuse the founding
        var patience = hasServed || hasBackups ? MemberBootstrap.JoinTimeout : settings.ElectionTimeout;
        return _size.HasNames && !hasBackups ? await CallPodsAsync(patience).ConfigureAwait(false) : (await AskAsync(patience, static _ => false).ConfigureAwait(false), founder);
    }

    private async Task<(PeerMessage.MemberListResponse? Answer, MemberIdentity? Founding)> CallPodsAsync(TimeSpan patienceAlone)
    {
        var (wanted, reported) = (await _size.ReadAsync(TimeSpan.Zero).ConfigureAwait(false), "");
        while (true)
        {
            var (roll, before) = (new PodRollCall(settings.Name, [.. settings.InitialMembers.Select(static member => member.Name)]), wanted);
            var answer = await AskAsync(wanted is { Count: > 1 } ? _rollCall : patienceAlone, question =>
            {
                roll.Note(question.Name, question.Rejoins);
                return before is { Count: > 1 } && roll.Silent(before).Count == 0;
            }).ConfigureAwait(false);
            if (answer is not null)
            {
                return (answer, null);
            }

            wanted = await _size.ReadAsync(TimeSpan.Zero).ConfigureAwait(false);
            if (wanted is null || wanted.Count == 0 || (wanted.Count == 1 && (wanted.Pods > 1 || hasServed)))
            {
                continue;                                      // pods that are about to end may have the data
            }

            var silent = string.Join(' ', roll.Silent(wanted));
            if (silent.Length == 0)
            {
                // One pod leaves out the other founders. The cluster's id stays that of all.
                return (null, wanted.Count > 1 ? founder : founder with { Founders = [founder.Founders.First(member => member.Id == founder.Member)] });
            }

            if (silent != reported)
            {
                _log.Warning("this member has no data, and founds no cluster while a pod that may have some is silent: {0}", reported = silent);
            }
        }
    }

    /// <summary>Asks the listed members until one answers, the time is over, or the question of another member that starts is enough.</summary>
    private Task<PeerMessage.MemberListResponse?> AskAsync(TimeSpan timeout, Predicate<PeerMessage.MemberListRequest> isEnough) => MemberBootstrap.AskAsync(
        MemberBootstrap.OthersOf(settings), new PeerMessage.MemberListRequest([.. settings.AdvertisePeerUrls], incarnation.Value) { Name = settings.Name },
        message => message is not PeerMessage.MemberListRequest question || isEnough(question), timeout, system, transport, host);
}
