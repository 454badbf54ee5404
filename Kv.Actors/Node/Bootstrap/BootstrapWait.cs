using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>The wait of an initial member without data, until another member answers or it may bootstrap the cluster.</summary>
/// <remarks>
/// All pods of a StatefulSet have the same flags, including those that should join a cluster of one. So only the first pod bootstraps, and only when each
/// other pod has reported that it has no data. Any other member bootstraps after a short silence; its handshakes later reveal a mistake.
/// </remarks>
/// <param name="settings">The settings, with the member list of the first start.</param>
/// <param name="peers">Asks the other members.</param>
/// <param name="size">Reads the StatefulSet.</param>
/// <param name="log">Gets the reason for each wait.</param>
internal sealed class BootstrapWait(KvSettings settings, PeerQuestions peers, ClusterSize size, ILoggingAdapter log)
{
    /// <summary>Time within which all pods must report that they have no data. Each reports twice a second.</summary>
    private static readonly TimeSpan _rollCall = TimeSpan.FromSeconds(3);

    private volatile string? _caller;

    /// <summary>Waits until another member answers or this one may bootstrap.</summary>
    /// <param name="initial">The identity to bootstrap with.</param>
    /// <param name="hasServed">The last start found out that the member has served before.</param>
    /// <param name="hasBackups">Backups show that the cluster has run before, so a bootstrap will be refused.</param>
    /// <returns>Another member's answer, or else the identity to bootstrap with.</returns>
    public async Task<(PeerMessage.MemberListResponse? Answer, MemberIdentity Initial)> RunAsync(MemberIdentity initial, bool hasServed, bool hasBackups)
    {
        var first = settings.InitialMembers[0].Name;
        if (size.HasNames && first != settings.Name)
        {
            log.Info("this member waits for another one: {0} bootstraps the cluster", first);
            var running = await AskAsync(Timeout.InfiniteTimeSpan, static _ => false).ConfigureAwait(false);
            return (running, initial);
        }

        var mayHaveEarlierData = hasServed || hasBackups;
        peers.AsksCallers |= mayHaveEarlierData || settings.RestoreFrom.Length > 0;
        var patienceWithOthers = mayHaveEarlierData ? PeerQuestions.JoinTimeout : settings.ElectionTimeout;
        var patience = peers.Others.Count == 0 ? TimeSpan.Zero : patienceWithOthers;
        if (size.HasNames && !hasBackups && peers.Others.Count > 0)
        {
            return await CallPodsAsync(initial, hasServed, patience).ConfigureAwait(false);
        }

        PeerMessage.MemberListResponse? answer = null;
        if (peers.AsksCallers && peers.CanBeCalled)
        {
            var silence = patience > peers.ListenTime ? patience : peers.ListenTime;
            answer = await ListenAsync(silence).ConfigureAwait(false);
        }
        else if (patience > TimeSpan.Zero)
        {
            answer = await AskAsync(patience, static _ => false).ConfigureAwait(false);
        }

        return (answer, initial);
    }

    /// <summary>Waits until a member answers, or no member with data has called for a while.</summary>
    private async Task<PeerMessage.MemberListResponse?> ListenAsync(TimeSpan silence)
    {
        var reported = "";
        while (true)
        {
            _caller = null;
            var answer = await AskAsync(silence, static _ => false).ConfigureAwait(false);
            if (answer is not null)
            {
                return answer;
            }

            if (_caller is not { } caller)
            {
                return null;
            }

            if (caller != reported)
            {
                reported = caller;
                log.Warning(
                    "this member has no data, and does not start a new cluster while a member with data calls it: {0}. "
                    + "If that member has the only copy, run kvactors recover there. If its data is obsolete, stop it",
                    caller);
            }
        }
    }

    private async Task<(PeerMessage.MemberListResponse? Answer, MemberIdentity Initial)> CallPodsAsync(
        MemberIdentity initial, bool hasServed, TimeSpan patienceAlone)
    {
        var wanted = await size.ReadAsync(TimeSpan.Zero).ConfigureAwait(false);
        var reported = "";
        while (true)
        {
            var roll = new PodRollCall(settings.Name, [.. settings.InitialMembers.Select(static member => member.Name)]);
            var before = wanted;
            var timeout = wanted is { Count: > 1 } ? _rollCall : patienceAlone;
            var answer = await AskAsync(timeout, question =>
            {
                roll.Note(question.Name, question.Rejoins);
                return before is { Count: > 1 } && roll.Silent(before).Count == 0;
            }).ConfigureAwait(false);
            if (answer is not null)
            {
                return (answer, initial);
            }

            wanted = await size.ReadAsync(TimeSpan.Zero).ConfigureAwait(false);
            if (wanted is null || wanted.Count == 0 || (wanted.Count == 1 && (wanted.Pods > 1 || hasServed)))
            {
                continue;                                      // pods that are terminating may have the data
            }

            var silent = string.Join(' ', roll.Silent(wanted));
            if (silent.Length == 0)
            {
                if (wanted.Count > 1)
                {
                    return (null, initial);
                }

                // A single pod leaves out the other initial members, but keeps the cluster id that the full list gives.
                var self = initial.InitialMembers.First(member => member.Id == initial.Member);
                return (null, initial with { InitialMembers = [self] });
            }

            if (silent != reported)
            {
                reported = silent;
                log.Warning("this member has no data, and does not start a new cluster while a pod that may have data is silent: {0}", silent);
            }
        }
    }

    /// <summary>Asks until a member answers, the timeout expires, or a question from another starting member ends the wait.</summary>
    private async Task<PeerMessage.MemberListResponse?> AskAsync(TimeSpan timeout, Predicate<PeerMessage.MemberListRequest> isEnough)
    {
        var answer = await peers.AskAsync(peers.Question with { Name = settings.Name }, EndsWait, timeout).ConfigureAwait(false);
        return await peers.PreferServingAsync(answer).ConfigureAwait(false);

        bool EndsWait(PeerMessage message)
        {
            if (message.Cluster.Value != 0)                    // only a member with data names its cluster
            {
                _caller = message switch
                {
                    PeerMessage.Ping ping => string.Join(' ', ping.PeerUrls),
                    PeerMessage.MemberListRequest asker => $"{asker.Name} ({string.Join(' ', asker.PeerUrls)})".TrimStart(),
                    _ => _caller ?? message.From.ToString(),
                };
            }

            return message is PeerMessage.MemberListResponse || (message is PeerMessage.MemberListRequest question && isEnough(question));
        }
    }
}
