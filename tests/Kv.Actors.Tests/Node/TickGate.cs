using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Internal;
using Kv.Actors.Messaging;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Actors.Tests.Node;

/// <summary>Drops the Raft ticks of a cluster while one of its threads is late, so that only a test's own faults cause an election or a step-down.</summary>
/// <remarks>
/// No member gets a tick while the timer, the Raft actor or a log write of any member is late. A member that misses heartbeats or their replies gets one
/// tick a second: they are probably on their way, but lost ones must be repeated. Stopped members, cut links and hung disks delay no tick.
/// </remarks>
/// <param name="isCut">Whether the test has cut the link between two members.</param>
/// <param name="hasHungDisk">Whether the test has made a member's disk hang.</param>
internal sealed class TickGate(Func<string, string, bool> isCut, Func<string, bool> hasHungDisk)
{
    /// <summary>The members' heartbeat interval.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private const int LateTicks = 5;
    private static readonly TimeSpan _slowInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly List<Member> _members = [];

    /// <summary>Puts the calling Raft actor behind this gate. Call it from <see cref="Kv.Actors.Bootstrap.HostServices.Inspect"/>.</summary>
    public void Attach(string name, RaftCore core)
    {
        var cell = InternalCurrentActorCellKeeper.Current!;
        var member = new Member(name, core, cell);
        lock (_gate)
        {
            _members.Add(member);
        }

        cell.Become(message =>
        {
            if (message is RaftCommand.Receive { Message: RaftMessage.Heartbeat or RaftMessage.HeartbeatReply } heard)
            {
                member.SilentTicks.Remove(heard.Message.From);
            }

            if (message is not RaftCommand.Tick || AdmitsTick(member))
            {
                OnCommand(member.Actor, message);
            }

            return true;
        });
    }

    private bool AdmitsTick(Member member)
    {
        lock (_gate)
        {
            _members.RemoveAll(static other => other.HasStopped);
            if (WriteTicksOf(member.Actor) == 0 || hasHungDisk(member.Name))
            {
                member.SinceReady.Restart();
            }

            if (_members.Exists(static other => other.SinceReady.Elapsed > LateTicks * Interval))
            {
                return false;
            }

            var awaited = _members.Where(other => Awaits(member, other)).Select(static other => other.Core.Id).ToHashSet();
            var missesMessages = awaited.Any(id => member.SilentTicks.GetValueOrDefault(id) >= LateTicks);
            var leastPause = missesMessages ? _slowInterval : Interval / 4;        // ticks that have queued up during a stall count as one
            if (member.SinceTick.Elapsed < leastPause)
            {
                return false;
            }

            member.SinceTick.Restart();
            member.SilentTicks = awaited.ToDictionary(static id => id, id => member.SilentTicks.GetValueOrDefault(id) + 1);
            return true;
        }
    }

    /// <summary>Whether two members are a leader and its follower, in either order, and can reach each other.</summary>
    private bool Awaits(Member member, Member other)
    {
        var hasSameLeader = member.Core.Term == other.Core.Term && member.Core.Leader == other.Core.Leader;
        var follows = member.Core.Leader == other.Core.Id;
        var leads = member.Core.ProgressOf(other.Core.Id) is not null;
        return other != member && hasSameLeader && (follows || leads) && !isCut(member.Name, other.Name);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    private static extern ActorBase ActorOf(ActorCell cell);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void OnCommand(PersistentHandlerActor actor, object message);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_writeTicks")]
    private static extern ref int WriteTicksOf(RaftActor actor);

    private sealed class Member(string name, RaftCore core, ActorCell cell)
    {
        public string Name => name;

        public RaftCore Core => core;

        public RaftActor Actor { get; } = (RaftActor)ActorOf(cell);

        public bool HasStopped => cell.IsTerminated;

        /// <summary>The time since a tick last reached the actor and found no write from before the previous tick.</summary>
        public Stopwatch SinceReady { get; } = Stopwatch.StartNew();

        /// <summary>The time since a tick was last admitted.</summary>
        public Stopwatch SinceTick { get; } = Stopwatch.StartNew();

        /// <summary>The ticks since the last heartbeat or reply, by the id of each awaited member. Only this member's actor uses it.</summary>
        public Dictionary<ulong, int> SilentTicks { get; set; } = [];
    }
}
