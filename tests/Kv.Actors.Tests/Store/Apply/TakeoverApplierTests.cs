using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Protos.Mvccpb;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Actors.Tests.State;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Apply;

/// <summary>Tests that a cluster which takes over from another ends with exactly that cluster's state, whatever fails meanwhile.</summary>
public sealed class TakeoverApplierTests
{
    private const ulong Cluster = 77;

    [Theory]
    [InlineData(1, 400)]
    public void The_final_state_equals_the_source_and_behaves_the_same(int firstSeed, int runs)
    {
        var (copies, refused) = (0, 0);
        for (var seed = firstSeed; seed < firstSeed + runs; seed++)
        {
            try
            {
                var run = new Run(seed);
                run.Play();
                (copies, refused) = (copies + run.Copies, refused + run.Refused);
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"seed {seed}", failure);
            }
        }

        Assert.True(copies > runs * 3 / 2 && refused > runs, $"{copies} copies, {refused} steps that did not fit: too few faults occurred");
    }

    [Fact]
    public void While_another_cluster_is_the_writer_clients_change_nothing()
    {
        var machine = New();
        Assert.Equal(KvError.None, Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 5));
        Assert.Equal(KvError.TakeoverCopying, machine.Publish(1, 1).Kv.Range(new RangeQuery(KeyRange.All)).Error);
        Assert.All(
            [
                Put("a", "1"), Delete("a"), Txn("a", "1"), Grant(1, 60), Revoke(1), Compact(1),
                new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "u" } },
            ],
            request => Assert.Equal(KvError.TakeoverFollowing, machine.Apply(request).Error));
        Assert.Equal(KvError.None, machine.Apply(Alarm(AlarmRequest.Types.AlarmAction.Get, AlarmType.None)).Error);
    }

    [Fact]
    public void A_cluster_with_its_own_data_does_not_take_over()
    {
        var machine = New();
        machine.Apply(Put("a", "1"));
        Assert.Equal(KvError.TakeoverOutOfStep, Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 5));
        Assert.Equal("1", Value(machine.Publish(2, 1), "a"));
    }

    /// <summary>A change with a different local result is detected by the key's version. The content is not served until it has been copied again.</summary>
    [Fact]
    public void A_change_that_does_not_fit_the_content_asks_for_a_new_copy()
    {
        var machine = New();
        Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 5);
        Apply(machine, new TakeoverStep { Copied = new TakeoverCopied { Copy = 5, CompactRevision = -1 } });
        Assert.Equal(TakeoverPhase.Following, machine.Publish(1, 1).Takeover.Phase);
        var second = new Event { Kv = new KeyValue { Key = Text("a"), CreateRevision = 1, ModRevision = 2, Version = 2 } };
        Assert.Equal(KvError.None, Apply(machine, new TakeoverStep { Changes = new TakeoverChanges { After = 1, Events = { second } } }));
        Assert.Equal(TakeoverPhase.Copying, machine.Publish(2, 1).Takeover.Phase);
        Assert.Equal(KvError.TakeoverCopying, machine.Root.Kv.Range(new RangeQuery(KeyRange.All)).Error);
    }

    [Fact]
    public void While_data_is_copied_only_administrators_of_the_previous_copy_have_access()
    {
        var machine = New();
        Assert.Equal(KvError.None, machine.Publish(1, 1).CheckAdmin(AuthCaller.Anonymous));
        Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 5);
        Assert.Equal(KvError.TakeoverCopying, machine.Publish(2, 1).CheckAdmin(AuthCaller.Anonymous));

        var users = new TakeoverUsers { Enabled = true, Revision = 3, Users = { new User { Name = Text("root"), Roles = { "root" } } } };
        Apply(machine, new TakeoverStep { Copied = new TakeoverCopied { Copy = 5, CompactRevision = -1, Users = users } });
        Assert.Equal(KvError.None, Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 6));
        var root = machine.Publish(3, 1);
        Assert.Equal(TakeoverPhase.Copying, root.Takeover.Phase);
        Assert.Equal((KvError.UserEmpty, KvError.None), (root.CheckAdmin(AuthCaller.Anonymous), root.CheckAdmin(new AuthCaller("root", 3))));

        Apply(machine, new TakeoverStep { Copied = new TakeoverCopied { Copy = 6, CompactRevision = -1 } });
        Assert.Equal(KvError.None, machine.Publish(4, 1).CheckAdmin(AuthCaller.Anonymous));        // auth was disabled there
    }

    [Fact]
    public void A_login_survives_a_new_copy_of_the_users_until_the_password_changes()
    {
        var (machine, user) = (New(), new User { Name = Text("root"), Roles = { "root" }, Password = Text("hash") });
        Apply(machine, new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } }, id: 5);
        Apply(
            machine,
            new TakeoverStep
            {
                Copied = new TakeoverCopied { Copy = 5, CompactRevision = -1, Users = new TakeoverUsers { Enabled = true, Revision = 3, Users = { user } } },
            });
        var login = machine.Auth.Users["root"].Login;
        Apply(machine, new TakeoverStep { Users = new TakeoverUsers { Enabled = true, Revision = 4, Users = { user } } });
        Assert.Equal(4ul, machine.Auth.Revision);
        Assert.Same(login, machine.Auth.Users["root"].Login);
        user.Password = Text("other");
        Apply(machine, new TakeoverStep { Users = new TakeoverUsers { Enabled = true, Revision = 5, Users = { user } } });
        Assert.NotSame(login, machine.Auth.Users["root"].Login);
    }

    private static StateMachine New() => new(new NodeId(1), quotaBytes: 0);

    /// <summary>Applies a step as it is read back from the log.</summary>
    private static KvError Apply(StateMachine machine, TakeoverStep step, ulong id = 1) =>
        machine.Apply(
            InternalRaftRequest.Parser.ParseFrom(
                new InternalRaftRequest { Header = new RequestHeader { Id = id, Internal = true }, Takeover = step }.ToByteArray())).Error;

    /// <summary>One random history: clients of the source write, the copier runs, and every possible failure occurs.</summary>
    private sealed class Run(int seed)
    {
        private readonly RandomKv _random = new(seed);
        private readonly StateMachine _theirs = New();
        private readonly List<(TakeoverStep Step, ulong Id)> _sent = [];
        private StateMachine _ours = New();
        private IEnumerator<TakeoverStep>? _copy;
        private ulong _ids;

        public int Copies { get; private set; }

        public int Refused { get; private set; }

        public void Play()
        {
            for (var step = 0; step < 250; step++)
            {
                switch (_random.Random.Next(14))
                {
                    case < 6:
                        Write(_random, _theirs);
                        break;
                    case < 11:
                        Advance();
                        break;
                    case 11 when _sent.Count > 0:                      // a step that was presumed lost, or one from a replaced leader
                        var (late, id) = _sent[_random.Random.Next(_sent.Count)];
                        Refused += Apply(_ours, late, id) == KvError.None ? 0 : 1;
                        break;
                    case 12:
                        _copy = null;                                  // another leader
                        break;
                    case 13:
                        _ours = Restarted(_ours);
                        break;
                }
            }

            while (Root(_ours).Takeover.Phase != TakeoverPhase.Following || _ours.Store.CurrentRevision < _theirs.Store.CurrentRevision)
            {
                Advance();
            }

            Switch();
            Compare();
            for (var i = 0; i < 30; i++)
            {
                var (request, again) = Any(_random, _theirs);
                Assert.Equal(_theirs.Apply(request).AsMessage(), _ours.Apply(again).AsMessage());
            }

            Compare();
        }

        /// <summary>Applies the step that a leader would propose next in this state.</summary>
        private void Advance()
        {
            var (root, theirs) = (Root(_ours), Root(_theirs));
            switch (root.Takeover.Phase)
            {
                case TakeoverPhase.None:
                    Send(new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } });
                    break;
                case TakeoverPhase.Copying when _copy is null:
                    Copies++;
                    Send(new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } });
                    var snapshot = new MemoryBuckets();
                    EtcdSchema.Write(theirs.Kv, EtcdMetadataMapper.From(theirs), snapshot);
                    _copy = TakeoverSteps.Copy(snapshot, _ids, withPermissions: true).GetEnumerator();
                    break;
                case TakeoverPhase.Copying or TakeoverPhase.Following when _copy is not null:
                    if (!_copy.MoveNext() || Send(_copy.Current) != KvError.None)
                    {
                        _copy = null;
                    }

                    break;
                case TakeoverPhase.Following when root.Kv.CurrentRevision + 1 < theirs.Kv.CompactRevision:
                    Send(new TakeoverStep { Begin = new TakeoverBegin { SourceCluster = Cluster } });
                    break;
                case TakeoverPhase.Following:
                    var changes = new TakeoverChanges { After = root.Kv.CurrentRevision };
                    changes.Events.AddRange(theirs.Kv.ReadHistory(root.Kv.CurrentRevision + 1, _random.Random.Next(1, 9), long.MaxValue).Select(EventOf));
                    Send(new TakeoverStep { Changes = changes });
                    if (theirs.Kv.CompactRevision > root.Kv.CompactRevision && _random.Chance(2))
                    {
                        Send(new TakeoverStep { Compaction = new TakeoverCompaction { Revision = theirs.Kv.CompactRevision } });
                    }

                    break;
            }
        }

        private void Switch()
        {
            var theirs = Root(_theirs);
            var metadata = EtcdMetadataMapper.From(theirs);
            var snapshot = new MemoryBuckets();
            EtcdSchema.Write(theirs.Kv, metadata, snapshot);
            Send(new TakeoverStep { Switch = new TakeoverSwitch() });
            Send(new TakeoverStep { Compaction = new TakeoverCompaction { Revision = theirs.Kv.CompactRevision } });
            Assert.Equal(KvError.None, Send(TakeoverSteps.Users(snapshot, withPermissions: true)));
            Assert.All(
                TakeoverSteps.Leases([.. metadata.Leases.Select(static lease => lease with { RemainingSeconds = 7 })]),
                step => Assert.Equal(KvError.None, Send(step)));
            Assert.Equal(KvError.TakeoverOutOfStep, Send(new TakeoverStep { End = new TakeoverEnd { Revision = theirs.Kv.CurrentRevision + 1 } }));
            Assert.Equal(KvError.None, Send(new TakeoverStep { End = new TakeoverEnd { Revision = theirs.Kv.CurrentRevision } }));
            Assert.Equal(TakeoverPhase.Done, Root(_ours).Takeover.Phase);
        }

        private void Compare()
        {
            var (ours, theirs) = (Root(_ours), Root(_theirs));
            Assert.Equal((theirs.Kv.CurrentRevision, theirs.Kv.CompactRevision), (ours.Kv.CurrentRevision, ours.Kv.CompactRevision));
            var (own, other) = (new MemoryBuckets(), new MemoryBuckets());
            EtcdSchema.Write(ours.Kv, Compared(ours), own);
            EtcdSchema.Write(theirs.Kv, Compared(theirs), other);
            Assert.Equal(other.Names.SelectMany(other.Hex), own.Names.SelectMany(own.Hex));
            Assert.All(theirs.Leases.InOrder(), lease => Assert.Equal(theirs.LeaseKeys.KeysOf(lease.Id).ToArray(), [.. ours.LeaseKeys.KeysOf(lease.Id)]));
        }

        /// <summary>Everything except this cluster's own data and the remaining TTLs of leases.</summary>
        private static EtcdMetadata Compared(StoreRoot root) => EtcdMetadataMapper.From(root) with
        {
            TakeoverJson = "",
            Leases = [.. root.Leases.InOrder().Select(static lease => lease with { RemainingSeconds = 0 })],
        };

        private KvError Send(TakeoverStep step)
        {
            _sent.Add((step, ++_ids));
            return Apply(_ours, step, _ids);
        }

        private static StoreRoot Root(StateMachine machine) => machine.Publish(1, 1);

        private static StateMachine Restarted(StateMachine machine)
        {
            var (root, buckets, restored) = (Root(machine), new MemoryBuckets(), New());
            EtcdSchema.Write(root.Kv, EtcdMetadataMapper.From(root), buckets);
            restored.Restore(buckets, new SnapshotMeta(1, 1, ConfState.Empty));
            return restored;
        }

        private static Event EventOf(KeyVersion change) => new()
        {
            Type = change.IsTombstone ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
            Kv = KvMapper.ToKeyValue(change),
        };

        private static void Write(RandomKv random, StateMachine machine) => machine.Apply(Any(random, machine).Request);

        private static (InternalRaftRequest Request, InternalRaftRequest Again) Any(RandomKv random, StateMachine machine)
        {
            var request = random.Random.Next(12) switch
            {
                < 5 => new InternalRaftRequest { Put = random.Put() },
                < 7 => new InternalRaftRequest { DeleteRange = random.Delete() },
                7 => Grant(random.Random.Next(1, 4), random.Random.Next(10, 99)),
                8 => Revoke(random.Random.Next(1, 4)),
                9 when random.Chance(3) => Compact(random.Random.NextInt64(machine.Store.CurrentRevision + 1)),
                10 when random.Chance(3) => new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = $"u{random.Random.Next(5)}" } },
                _ => random.Txn(machine.Store.CurrentRevision) is var txn && RequestValidation.CheckTxn(txn) == KvError.None
                    ? new InternalRaftRequest { Txn = txn }
                    : Put("b", "1"),
            };
            return (request, request.Clone());
        }
    }
}
