using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Simulation.Checkers;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>The part of a run with <see cref="FaultKinds.Backup"/>: checks during the faults, then the loss of the uploader and of the site.</summary>
internal sealed class BackupScenario
{
    private const int FinalRebuilds = 12, ClientNumber = 100;
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100), _patience = TimeSpan.FromSeconds(7);

    /// <summary>The time to catch up after the faults. It includes a request that hangs for 30 s.</summary>
    private static readonly TimeSpan _longestCatchUp = TimeSpan.FromSeconds(90);

    /// <summary>The product's promise for a healthy bucket and majority.</summary>
    private static readonly TimeSpan _longestLag = TimeSpan.FromSeconds(10);

    private readonly SimWorld _world;
    private readonly Prng _random;
    private readonly LogModel _model;
    private readonly BucketChecker _objects;
    private readonly RebuildChecker _rebuilds;
    private readonly VerifiedPointChecker _verified;
    private readonly SimCaller _caller;

    public BackupScenario(SimWorld world, InvariantChecker checker, Prng random)
    {
        (_world, _random) = (world, random);
        world.Bucket = new SimBucket(random.Fork());
        world.Trace?.Write(world.Bucket.ToString());
        _model = new LogModel(world, checker);
        _objects = new BucketChecker(world, _model);
        _rebuilds = new RebuildChecker(world, _model, _objects, random.Fork());
        _caller = new SimCaller(world, ClientNumber, random.Fork());
        _verified = new VerifiedPointChecker(world, _model, _objects, random.Fork());
        world.AfterTurn += _model.AfterTurn;
        Poll();
    }

    /// <summary>Writes a key that no other client uses.</summary>
    /// <returns>Its revision; 0 if the write was not acknowledged.</returns>
    public static async Task<long> WriteAsync(SimCaller caller, SimMachine to)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("later"), Value = ByteString.CopyFromUtf8($"{caller.World.Timeline.Now}") };
        var reply = await caller.Call(to, node => KvCalls.ProposeAsync<PutResponse>(node, new InternalRaftRequest { Put = put }), _patience);
        return reply is { Answered: true, Value.Ok: true } ? reply.Value.Value.Header.Revision : 0;
    }

    /// <summary>Adds and deletes users, and checks random points, until it is told to stop.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (!stopped())
        {
            await _caller.Sleep(TimeSpan.FromMilliseconds(_random.NextInt(100, 2500)));
            _model.CompareWithMembers();
            _rebuilds.Check(_rebuilds.Draw());
            var (name, to) = ($"u{_random.NextInt(3)}", _caller.AnyMember());
            _ = _random.NextBool(0.6)
                ? Send<AuthUserAddResponse>(to, new() { AuthUserAdd = new AuthUserAddRequest { Name = name } })
                : Send<AuthUserDeleteResponse>(to, new() { AuthUserDelete = new AuthUserDeleteRequest { Name = name } });
        }

        Task Send<T>(SimMachine to, InternalRaftRequest request)
            where T : class => _caller.Call(to, node => KvCalls.ProposeAsync<T>(node, request), _patience);
    }

    /// <summary>Continues a run whose faults have ended, and whose clients' history has been checked.</summary>
    public void Finish()
    {
        var committed = _model.LastIndex;
        if (!_world.RunUntil(
            () => _objects.Restorable.Max >= committed && _world.Machines.All(machine => machine.BucketRoute.IsHealthy(_world.Timeline.Now)), _longestCatchUp))
        {
            throw new ViolationException($"within {_longestCatchUp} after the last fault the backup reaches index {_objects.Restorable.Max} of {committed}");
        }

        _rebuilds.Check(RestorePoint.Latest);
        _verified.DamageAndAwaitRepair();
        KillUploader();
        _model.CompareWithMembers();
        var points = Enumerable.Range(0, FinalRebuilds).Select(_ => _rebuilds.Draw()).Append(RestorePoint.Latest)
            .Select(point => (Point: point, Index: _rebuilds.Check(point))).Where(static found => found.Index is not null).ToList();
        var (chosen, index) = points.Count > 0 ? points[_random.NextInt(points.Count)] : throw new ViolationException("no point can be restored in the end");
        new RestoredCluster(_world, _random.Fork()).Check(chosen, _model[index!.Value]);
    }

    /// <summary>Writes while the uploader dies and stays down. Each acknowledged write must become restorable in time.</summary>
    private void KillUploader()
    {
        var (isWriting, acknowledged) = (true, new Queue<(long Revision, long Time)>());
        var writer = WriteAllAsync();
        Wait(TimeSpan.FromMilliseconds(_random.NextInt(2000, 6000)));
        var uploader = _world.Machines.FirstOrDefault(machine => machine.Self == _objects.Tail?.Member);
        var isKilled = uploader is not null && _world.Members.All.Count(static member => !member.IsLearner) >= 3;
        if (isKilled)
        {
            uploader!.Leave();
        }

        Wait(_longestLag);
        isWriting = false;
        while (!writer.IsCompleted || acknowledged.Count > 0)
        {
            Wait(_pollInterval);
        }

        writer.GetAwaiter().GetResult();
        if (isKilled)
        {
            _world.Count(BackupEvents.Takeover);
        }

        async Task WriteAllAsync()
        {
            while (isWriting)
            {
                if (await WriteAsync(_caller, _caller.AnyMember()) is > 0 and var revision)
                {
                    acknowledged.Enqueue((revision, _world.Timeline.Now));
                }

                await _caller.Sleep(TimeSpan.FromMilliseconds(_random.NextInt(50, 600)));
            }
        }

        void Wait(TimeSpan span) => _world.RunUntil(
            () =>
            {
                while (acknowledged.TryPeek(out var write) && write.Revision <= _model[_objects.Restorable.Max].Kv.CurrentRevision)
                {
                    acknowledged.Dequeue();
                }

                return acknowledged.TryPeek(out var oldest) && _world.Timeline.Now - oldest.Time > _longestLag.Ticks
                    ? throw new ViolationException($"revision {oldest.Revision} cannot be restored {_longestLag} after it was acknowledged")
                    : false;
            },
            span);
    }

    private void Poll() => _world.Timeline.After(_pollInterval, () =>
    {
        _objects.Poll();
        _verified.Poll();
        Poll();
    });
}
