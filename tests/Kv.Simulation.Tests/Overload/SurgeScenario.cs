using Google.Protobuf;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Overload;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Simulation.Clients;
using Kv.Simulation.Consul;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Overload;

/// <summary>A client that retries offers twice the writes that the stores can apply, while a quiet client holds a lease and writes.</summary>
/// <param name="tellsTimeouts">False is a planted fault: members learn neither the timeouts of their callers nor that they have left.</param>
internal sealed class SurgeScenario(ConsulWorld cluster, bool tellsTimeouts)
{
    public const int Capacity = 500, SurgeSeconds = 8;

    private const int Tries = 2, LeaseTtlSeconds = 5;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2), _recovery = TimeSpan.FromSeconds(5);
    private static readonly LeaseId _lease = new(7);
    private static readonly ByteString _value = ByteString.CopyFrom(new byte[2000]);

    private readonly Dictionary<SimMachine, (ulong Applied, TimeSpan BusyUntil)> _stores = [];
    private readonly HashSet<long> _refused = [];
    private long _writes;
    private int _answered, _failed;
    private bool _isOver;

    private IEnumerable<KvNode> Nodes => cluster.World.Machines.Select(static machine => machine.Process!.Node!);

    /// <summary>Returns the number of writes that were answered in time during the surge.</summary>
    /// <param name="isAtLeader">Whether the loud client calls the leader. Otherwise a follower forwards its writes.</param>
    public int Run(bool isAtLeader)
    {
        var target = cluster.World.Machines.First(machine => machine.Process!.Raft!.Role == Role.Leader == isAtLeader);
        var term = target.Process!.Raft!.Term;
        cluster.World.Links.KeepsOrder = true;                 // a forwarded write that is overtaken is lost
        cluster.World.Links.Loss = 0;                          // a lost one times out without any surge
        cluster.World.StoreDelay = DelayOfStore;
        var quiet = HoldLeaseAsync(cluster.NewClient(), target);
        var loud = cluster.NewClient();
        Offer(loud, target, 2 * Capacity, TimeSpan.FromSeconds(SurgeSeconds));
        var answered = _answered;

        Offer(loud, target, Capacity / 10, _recovery);
        _failed = 0;
        Offer(loud, target, Capacity / 10, 2 * _timeout);
        cluster.Expect("the surge has ended", TimeSpan.Zero, () => _failed == 0);

        _isOver = true;
        cluster.Expect("the quiet client ends", 2 * _timeout, () => quiet.IsCompletedSuccessfully);
        cluster.Expect("there was no election", TimeSpan.Zero, () => Nodes.All(node => node.Status.Raft.Term == term));
        var keys = target.Process.Node!.PublishedState.Current.Kv;
        cluster.Expect("no refused write was applied", TimeSpan.Zero, () => _refused.Count > 0 && _refused.All(write => keys.Get(KeyOf(write).Span) is null));
        return answered;
    }

    private static ByteString KeyOf(long write) => ByteString.CopyFromUtf8($"{write}");

    /// <summary>A store applies a batch at once, and is then busy for the time that the batch would have taken.</summary>
    private TimeSpan DelayOfStore(SimMachine machine)
    {
        var applied = machine.Process!.Node!.Status.AppliedIndex;
        var (before, busyUntil) = _stores.GetValueOrDefault(machine, (applied, cluster.Now));
        var start = busyUntil > cluster.Now ? busyUntil : cluster.Now;
        busyUntil = start + TimeSpan.FromSeconds((double)(applied - before) / Capacity);
        _stores[machine] = (applied, busyUntil);
        return busyUntil - cluster.Now;
    }

    private void Offer(SimCaller client, SimMachine target, int perSecond, TimeSpan time)
    {
        for (var i = 0; i < perSecond * time.TotalSeconds; i++)
        {
            _ = WriteLoudlyAsync(client, target);
            cluster.Advance(TimeSpan.FromSeconds(1.0 / perSecond));
        }
    }

    private async Task WriteLoudlyAsync(SimCaller client, SimMachine target)
    {
        for (var attempt = 0; attempt < Tries; attempt++)
        {
            var write = _writes++;
            var error = await WriteAsync(client, target, new InternalRaftRequest { Put = new PutRequest { Key = KeyOf(write), Value = _value } });
            if (error == KvError.None)
            {
                _answered++;
                return;
            }

            _failed++;
            if (error == KvError.RequestTooManyRequests)
            {
                _refused.Add(write);
            }
        }
    }

    private async Task HoldLeaseAsync(SimCaller client, SimMachine target)
    {
        var request = new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = _lease.Value, TTL = LeaseTtlSeconds } };
        while (!_isOver)
        {
            var error = await WriteAsync(client, target, request);
            var renewed = await client.Call(target, static node => node.Leases.KeepAliveAsync(_lease).AsTask(), _timeout);
            if (error != KvError.None || renewed is not { Answered: true, Value.TtlSeconds: > 0 })
            {
                cluster.Report($"the quiet client has failed at {cluster.Now}: its write ended with {error}, and its renewal with {renewed}");
            }

            request = new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFromUtf8("quiet"), Lease = _lease.Value } };
            await client.Sleep(TimeSpan.FromMilliseconds(500));
        }
    }

    private async Task<KvError> WriteAsync(SimCaller client, SimMachine target, InternalRaftRequest request)
    {
        var time = tellsTimeouts ? new CallTime(MayGiveUp: true, _timeout) : CallTime.Patient;
        var reader = new CallReader(static caller => $"client {((SimCaller)caller).Number}", static _ => CancellationToken.None) { TimeOf = _ => time };
        var write = new Write(request, new Requester(RequesterKind.Client, "", client, reader), Caller: null);
        var reply = await client.Call(target, CallAsync, _timeout);
        return reply.Answered ? reply.Value.Error : KvError.Timeout;

        Task<Outcome<object>> CallAsync(KvNode node) => node.Gate.ShedsWriteOf(write.Requester.Client, unreceived: 0, time)
            ? Task.FromResult<Outcome<object>>(KvError.RequestTooManyRequests)
            : node.WriteAsync<object>(write);
    }
}
