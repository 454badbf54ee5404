using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Bootstrap;

/// <summary>
/// Asks the cluster to admit a member without usable data, and waits until the leader has added a learner with a new id at its URL. The old id is
/// removed, so its votes and acknowledgements no longer count.
/// </summary>
/// <param name="peers">Asks the other members.</param>
/// <param name="host">The clock and the disk.</param>
/// <param name="log">Gets the reason for each wait.</param>
internal sealed class Readmission(KvSettings settings, PeerQuestions peers, HostServices host, ILoggingAdapter log)
{
    private const string Silence = "no other member answers";

    /// <summary>Time for which the member waits. The service manager then starts it again.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(2);

    private string _wait = Silence;
    private long _leaderSeen;

    /// <summary>Asks, and waits for the new id.</summary>
    /// <param name="reason">Why the member has no usable data.</param>
    /// <param name="old">The identity of data that is still here and may be the last copy; null without such data.</param>
    /// <param name="damagedFile">The file that makes the data unusable, if there is one.</param>
    /// <exception cref="InvalidDataException">There is no other member, or the cluster has not admitted this one in time; the message says why.</exception>
    public async Task<MemberIdentity> RunAsync(string reason, MemberIdentity? old = null, string? damagedFile = null)
    {
        var save = RecoveryAdvice.Save(settings.DataDir, settings.WalDir);
        var isAlone = peers.Others.Count == 0;
        if (isAlone && peers.CanBeCalled)
        {
            var ofCaller = await peers.AskAsync(peers.ListenTime).ConfigureAwait(false);
            isAlone = ofCaller is null;
        }

        if (isAlone)
        {
            var overwrite = damagedFile is null ? "" : StartMessages.OverwriteDamagedKey(host.Disk, damagedFile);
            var restore = RecoveryAdvice.RestoreSaved(settings.DataDir, settings.WalDir);
            throw new InvalidDataException(
                $"{reason}. There is no other member that could repair this one. {overwrite}To save what is left: {save}. To continue with that: {restore}");
        }

        log.Warning("this member asks the cluster to admit it without data: {0}", reason);
        _leaderSeen = host.Clock.GetTimestamp();
        var ask = peers.Question with { Rejoins = true, Name = settings.Name, Cluster = old?.Cluster ?? default, IsReplica = settings.IsReplica };
        var patience = settings.Size.IsGiven ? Timeout.InfiniteTimeSpan : _timeout;        // members join one at a time, and each first copies the data
        var answer = await peers.AskAsync(ask, message => EndsWait(message, old), patience).ConfigureAwait(false);
        if (answer is null)
        {
            throw new InvalidDataException(
                $"{reason}. The cluster has not admitted this member within {_timeout.TotalMinutes:0} minutes: {_wait}. To replace it by hand: "
                + StartMessages.Replace(settings));
        }

        if (RefusesReplica(answer))
        {
            throw new InvalidDataException(StartMessages.ReplicaNeedsUpdate(MemberLists.SenderOf(answer)));
        }

        if (IsUnrelated(answer, old))
        {
            throw new InvalidDataException(
                $"{reason}. The cluster of {MemberLists.SenderOf(answer)} was bootstrapped empty and does not have this member's data, "
                + $"which may be the last copy. Save it first: {save}. "
                + $"To continue with it, stop that cluster and run kvactors recover here. To give it up: "
                + $"{RecoveryAdvice.SetAside(settings.DataDir, settings.WalDir, "replaced")}");
        }

        var self = MemberLists.FindSelf(answer, settings)!;
        log.Info("the cluster has admitted this member: its new id is {0}", self.Id);
        var wasPlainLearner = !settings.Size.IsGiven && ReadmissionMarkers.WasLearner(host.Disk, settings.DataDir);
        return NewIdentity.FromAnswer(self, answer) with { Rejoined = true, StaysLearner = settings.IsReplica || self.IsReplica || wasPlainLearner };
    }

    private bool RefusesReplica(PeerMessage.MemberListResponse answer) => settings.IsReplica && !answer.KnowsReplicas;

    private static bool IsUnrelated(PeerMessage.MemberListResponse answer, MemberIdentity? old) =>
        old is { Lineage.IsPending: false } && answer.SenderLineage.Origin == LineageOrigin.Bootstrap && !old.Lineage.Matches(answer.Lineage);

    private bool EndsWait(PeerMessage message, MemberIdentity? old)
    {
        if (message is not PeerMessage.MemberListResponse answer)
        {
            return false;
        }

        if (IsUnrelated(answer, old) || RefusesReplica(answer))
        {
            return true;
        }

        // An outdated list may show the removed id as one that has yet to start.
        var isOutdated = answer.MayBeBehind && old is { Removed: true } && answer.Members.Any(member => member.Id == old.Member);
        return IsAdmitted(answer) && !isOutdated;
    }

    private bool IsAdmitted(PeerMessage.MemberListResponse answer)
    {
        if (answer.Wait.Length > 0)
        {
            _leaderSeen = host.Clock.GetTimestamp();
            if (answer.Wait != _wait)
            {
                _wait = answer.Wait;
                log.Warning("this member waits to be admitted: {0}", _wait);
            }
        }
        else if (host.Clock.GetElapsedTime(_leaderSeen) >= PeerQuestions.JoinTimeout)
        {
            _leaderSeen = host.Clock.GetTimestamp();
            _wait = $"member {MemberLists.SenderOf(answer)} has data, but its cluster has no leader, or the leader lacks --manage-members. "
                + "If the data of a majority is gone for good, stop that member and run kvactors recover there";
            log.Warning("this member waits to be admitted: {0}", _wait);
        }

        var here = MemberLists.FindSelf(answer, settings);
        if (here is { IsLearner: true } && InitialCluster.IsBootstrapped(here))
        {
            ReadmissionMarkers.MarkLearner(host.Disk, settings.DataDir);                 // the new id is always a learner, so only the marker preserves this
        }

        return here is not null && !InitialCluster.IsBootstrapped(here);
    }
}
