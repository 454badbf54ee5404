using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Requests the member list before the node has started. Asks the members in the settings, in earlier answers, and those that call.</summary>
/// <remarks>The settings of a cluster that has been resized are outdated, and may name no other member. Ask one question at a time.</remarks>
internal sealed class PeerQuestions(KvSettings settings, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
{
    /// <summary>Time after which joining is given up if no member has answered.</summary>
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    private readonly List<InitialMember> _others = [.. settings.InitialMembers.Where(member => member.Name != settings.Name)];

    /// <summary>Random, so that only a process that is asked can answer.</summary>
    private readonly ulong _number = NewIdentity.DrawLineageNumber(host.Seed, default, incarnation);

    /// <summary>The members that are asked.</summary>
    public IReadOnlyList<InitialMember> Others => _others;

    /// <summary>Whether other members can call this one.</summary>
    public bool CanBeCalled => transport is not NoPeerTransport;

    /// <summary>Time within which a running cluster calls each member: a ping interval, a second to reconnect, and a second of margin.</summary>
    public TimeSpan ListenTime => settings.Peers.PingInterval + TimeSpan.FromSeconds(2);

    /// <summary>Whether a member that pings this one is asked too.</summary>
    public bool AsksCallers { get; set; } = settings.ManagesMembers;

    /// <summary>Makes a question throw if an etcd answers it; null if an etcd counts as a silent member.</summary>
    public EtcdGuard? Etcd { get; init; }

    /// <summary>The request for the member list, without options.</summary>
    public PeerMessage.MemberListRequest Question => new([.. settings.AdvertisePeerUrls], _number);

    /// <summary>Asks these members too from now on.</summary>
    public void Add(IEnumerable<ClusterMember> members)
    {
        foreach (var member in members)
        {
            if (!member.PeerUrls.IsDefaultOrEmpty && !member.IsAt(settings.AdvertisePeerUrls) && !_others.Exists(other => member.IsAt(other.PeerUrls)))
            {
                _others.Add(new InitialMember(member.Name, member.PeerUrls));
            }
        }
    }

    /// <summary>Requests the member list; null if no member answers in time.</summary>
    public Task<PeerMessage.MemberListResponse?> AskAsync(TimeSpan timeout) =>
        AskAsync(Question, static message => message is PeerMessage.MemberListResponse, timeout);

    /// <summary>
    /// If an answer is from a restore that has not served yet, waits for a member of a lineage that has. An operator may have abandoned that restore,
    /// and the vote of a member without data must not revive it while the member's real cluster answers too.
    /// </summary>
    /// <returns>The answer to follow.</returns>
    public async Task<PeerMessage.MemberListResponse?> PreferServingAsync(PeerMessage.MemberListResponse? answer)
    {
        if (answer is not { SenderLineage: { IsPending: true, Origin: LineageOrigin.Restore } })
        {
            return answer;
        }

        var serving = await AskAsync(Question, IsOfServingMember, ListenTime).ConfigureAwait(false);
        return serving ?? answer;

        static bool IsOfServingMember(PeerMessage message) => message is PeerMessage.MemberListResponse { SenderLineage.IsPending: false };
    }

    /// <summary>Repeats a request until a message ends the wait or the timeout expires.</summary>
    /// <param name="isEnough">Whether a message ends the wait. Called for every message, on an actor's thread.</param>
    /// <returns>The member list that ended the wait; null if another kind of message did, or after the timeout.</returns>
    /// <exception cref="InvalidDataException"><see cref="Etcd"/> refuses the start, or the cluster asks for a credential.</exception>
    public async Task<PeerMessage.MemberListResponse?> AskAsync(PeerMessage.MemberListRequest ask, Predicate<PeerMessage> isEnough, TimeSpan timeout)
    {
        var setup = new JoinActorSetup(
            [.. _others], ask, transport, isEnough, host.Executor.Promise<PeerMessage.MemberListResponse?>(), host.Executor.Promise())
        {
            MaxCallers = AsksCallers ? settings.Peers.MaxUnknownMembers : 0,
            Etcd = Etcd,
            Grace = ListenTime,
        };
        var asking = system.ActorOf(ActorProps.Of(() => new JoinActor(setup)));        // unnamed: Akka frees the previous actor's name only later
        try
        {
            var answer = await setup.Answered.Task.WaitAsync(timeout, host.Clock).ConfigureAwait(false);
            ThrowIfRefused(setup.Refusals);
            Add(answer?.Members ?? []);
            return answer;
        }
        catch (TimeoutException)
        {
            ThrowIfRefused(setup.Refusals);
            return null;
        }
        finally
        {
            system.Stop(asking);
            await setup.Stopped.Task.WaitAsync(JoinTimeout, host.Clock).ConfigureAwait(false);
        }
    }

    private void ThrowIfRefused(CredentialRefusals refusals)
    {
        Etcd?.ThrowIfRefused();
        if (refusals.AreUnanimous)
        {
            throw new InvalidDataException(StartMessages.NeedsCredential(settings));
        }
    }
}
