using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Asks for the member list before the node has started: the members in the settings, those that become known on the way, and those that call.</summary>
/// <remarks>The settings of a cluster that has grown or shrunk are outdated, and may name no other member at all. Not thread-safe: one question at a time.</remarks>
internal sealed class PeerQuestions(KvSettings settings, ActorSystem system, IPeerTransport transport, Incarnation incarnation, HostServices host)
{
    /// <summary>Time after which joining is given up if no member has answered.</summary>
    public static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(10);

    private readonly List<InitialMember> _others = [.. settings.InitialMembers.Where(member => member.Name != settings.Name)];

    /// <summary>The members that are asked.</summary>
    public IReadOnlyList<InitialMember> Others => _others;

    /// <summary>Whether other members can call this one.</summary>
    public bool CanBeCalled => transport is not NoPeerTransport;

    /// <summary>Time within which a running cluster calls each of its members: a ping interval, after a second to reconnect, and as much again to spare.</summary>
    public TimeSpan ListenTime => settings.Peers.PingInterval + TimeSpan.FromSeconds(2);

    /// <summary>Whether a member that pings this one is asked too.</summary>
    public bool AsksCallers { get; set; } = settings.ManagesMembers;

    /// <summary>The plain question.</summary>
    public PeerMessage.MemberListRequest Question => new([.. settings.AdvertisePeerUrls], incarnation.Value);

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

    /// <summary>Asks the plain question; null when no member answers in time.</summary>
    public Task<PeerMessage.MemberListResponse?> AskAsync(TimeSpan timeout) => AskAsync(Question, static message => message is PeerMessage.MemberListResponse, timeout);

    /// <summary>Asks until a message is enough or the time is over.</summary>
    /// <param name="ask">The question.</param>
    /// <param name="isEnough">Sees every answer and every other message that arrives, on an actor's thread.</param>
    /// <param name="timeout">The time limit.</param>
    /// <returns>The answer that was enough; null for any other message, and after the time limit.</returns>
    public async Task<PeerMessage.MemberListResponse?> AskAsync(PeerMessage.MemberListRequest ask, Predicate<PeerMessage> isEnough, TimeSpan timeout)
    {
        var setup = new JoinActorSetup([.. _others], ask, transport, isEnough, host.Executor.Promise<PeerMessage.MemberListResponse?>(), host.Executor.Promise())
        {
            MaxCallers = AsksCallers ? settings.Peers.MaxUnknownMembers : 0,
        };
        var asking = system.ActorOf(ActorProps.Of(() => new JoinActor(setup)));        // without a name: Akka frees that of the one before a little later
        try
        {
            var answer = await setup.Answered.Task.WaitAsync(timeout, host.Clock).ConfigureAwait(false);
            Add(answer?.Members ?? []);
            return answer;
        }
        catch (TimeoutException)
        {
            return null;
        }
        finally
        {
            system.Stop(asking);
            await setup.Stopped.Task.WaitAsync(JoinTimeout, host.Clock).ConfigureAwait(false);
        }
    }
}
