using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples;

/// <summary>
/// Spreads the work of <see cref="ChangeCounter"/> over the members. Each runs its share of the shards, and they rebalance when a member joins or leaves.
/// </summary>
/// <remarks>
/// Each member has a key attached to its lease. All members see the same list of these keys, which determines the owner of each shard. Two members may briefly
/// both believe that they own a shard, but its position lets only one of them count. Run only one of the two classes, and do not change the number of shards.
/// </remarks>
public sealed class ShardedChangeCounter : ReceiveActor, IWithTimers
{
    private const int Shards = 12;

    private static readonly KeyRange _members = KeyRange.Prefix("count-members/");
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly IActorRef?[] _running = new IActorRef?[Shards];
    private readonly KvContext _kv;
    private string _self = "";

    /// <summary>Joins the members that share the work.</summary>
    public ShardedChangeCounter(KvContext kv)
    {
        _kv = kv;
        ReceiveAsync<KvLease>(async lease =>
        {
            var self = Self;
            _self = $"count-members/{lease.Id}";
            lease.Lost.Register(() => self.Tell(new Status.Failure(new TimeoutException("the lease was lost"))));
            var joined = await kv.CommitAsync(new KvTxn().Put(_self, "", lease.Id));
            kv.Subscribe(Self, _members, from: joined.Revision);
        });
        Receive<KvUpdate>(_ => Share());
        Receive<Terminated>(ended =>
        {
            _running[Array.IndexOf(_running, ended.ActorRef)] = null;
            Timers.StartSingleTimer(nameof(Share), nameof(Share), _pause);
        });
        Receive<string>(_ => Share());
        Receive<Status.Failure>(static failed => throw failed.Cause);
        kv.HoldLeaseAsync(TimeSpan.FromSeconds(5)).PipeTo(Self);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    // The Terminated handler restarts it if the shard still belongs here.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Stop);

    /// <summary>Starts the shards that this member now owns, and stops those that it no longer owns.</summary>
    private void Share()
    {
        var members = _kv.State.Range(_members).Select(static entry => entry.Key.ToString()).ToList();
        for (var i = 0; i < Shards; i++)
        {
            var (kv, shard, isOwn) = (_kv, i, members.Count > 0 && members[i % members.Count] == _self);
            if (isOwn && _running[i] is null)
            {
                _running[i] = Context.Watch(Context.ActorOf(Props.Create(() => new ChangeCounter(kv, shard, Shards)).WithDispatcher(Context.Props.Dispatcher)));
            }
            else if (!isOwn && _running[i] is { } actor)
            {
                Context.Stop(actor);
            }
        }
    }
}
