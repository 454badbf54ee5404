using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Runs member 1 and a copy of its files at the same time. Each other member talks to either, and any process may pause or crash.</summary>
public sealed class CopiedMemberTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void No_committed_entry_is_lost_and_either_process_can_continue(int members)
    {
        var runsWithBoth = 0;
        var seeds = TestLength.Of(300, 2000);
        foreach (var seed in Enumerable.Range((int)TestSeeds.First, seeds))
        {
            var cluster = new Cluster(members, seed);
            cluster.Run();
            runsWithBoth += cluster.HaveBothTakenPart ? 1 : 0;
        }

        Assert.True(runsWithBoth > seeds / 10, $"both processes took part in only {runsWithBoth} runs");
    }

    private sealed class Cluster
    {
        /// <summary>The machines of member 1. Each other member runs on the machine with its id.</summary>
        private const int Copy = 0, Original = 1;

        private readonly int _seed;
        private readonly Random _random;
        private readonly DetectingNode[] _machines;
        private readonly Queue<RaftMessage>[,] _links;
        private readonly int[] _talksTo;
        private readonly bool[] _isPaused;
        private readonly Dictionary<ulong, string> _committed = [];
        private readonly HashSet<int> _acknowledgers = [];
        private ulong _clock = 1_000_000;
        private double _lossRate;

        public Cluster(int members, int seed)
        {
            _seed = seed;
            _random = new Random(seed);
            _machines = new DetectingNode[members + 1];
            _links = new Queue<RaftMessage>[members + 1, members + 1];
            _talksTo = [.. Enumerable.Repeat(Original, members + 1)];
            _isPaused = new bool[members + 1];
            var conf = new ConfState([.. Enumerable.Range(1, members).Select(static id => (ulong)id)]);
            for (var machine = Original; machine <= members; machine++)
            {
                _machines[machine] = new DetectingNode((ulong)machine, conf, Now(), Send);
            }

            _machines[Copy] = _machines[Original].StartNext(Now(), isCopied: true);
            _isPaused[Copy] = true;
        }

        public bool HaveBothTakenPart => _acknowledgers.Contains(Copy) && _acknowledgers.Contains(Original);

        private IEnumerable<int> Running => Enumerable.Range(0, _machines.Length).Where(machine => !_isPaused[machine]);

        public void Run()
        {
            for (var episode = 0; episode < 30; episode++)
            {
                RunRounds(_random.Next(1, _random.Next(2, 30)));
                Disturb();
            }

            var survivor = _random.Next(2);
            Array.Fill(_talksTo, survivor);
            Array.Clear(_isPaused);
            _isPaused[1 - survivor] = true;
            _lossRate = 0;
            var before = _committed.Keys.DefaultIfEmpty().Max();
            for (var round = 0; Running.Any(machine => _machines[machine].Core.Log.Committed <= before); round++)
            {
                Assert.True(round < 500, $"seed {_seed}: the cluster does not continue");
                RunRounds(1);
            }
        }

        private void Disturb()
        {
            var active = _random.Next(2);
            var isSplit = _random.Next(4) == 0;
            for (var machine = 0; machine < _machines.Length; machine++)
            {
                _talksTo[machine] = isSplit ? _random.Next(2) : active;
                _isPaused[machine] = _random.Next(5) == 0;
                if (_random.Next(8) == 0)
                {
                    _machines[machine] = _machines[machine].StartNext(Now(), isCopied: false);
                }
            }

            if (_random.Next(15) == 0)
            {
                _machines[Copy] = _machines[Original].StartNext(Now(), isCopied: true);
            }

            _lossRate = _random.Next(3) == 0 ? 0.3 : 0;
        }

        private void RunRounds(int rounds)
        {
            for (var round = 0; round < rounds; round++)
            {
                foreach (var machine in Running)
                {
                    Step(machine);
                }
            }
        }

        private void Step(int machine)
        {
            var node = _machines[machine];
            node.Tick();
            node.Write(BitConverter.GetBytes(_random.Next()));
            if (_random.Next(3) == 0)
            {
                node.Save();
            }

            if (_random.Next(30) == 0)
            {
                node.Detector.Mark(node.Core, Now());
            }

            for (var from = 0; from < _machines.Length; from++)
            {
                var isConnected = MachineOf(_machines[from].Core.Id, machine) == from && MachineOf(node.Core.Id, from) == machine;
                while (isConnected && _links[from, machine]?.TryDequeue(out var message) == true)
                {
                    node.Receive(message);
                }
            }

            Check(node);
        }

        private void Check(DetectingNode node)
        {
            Assert.True(!node.Detector.LeftOut.Any(), $"seed {_seed}: {node.Detector.LeftOut.FirstOrDefault()}");
            var log = node.Core.Log;
            for (var index = log.Committed; index >= log.FirstIndex; index--)
            {
                var entry = $"{log[index].Term}/{Convert.ToHexString(log[index].Data.Span)}";
                if (!_committed.TryAdd(index, entry))
                {
                    Assert.True(_committed[index] == entry, $"seed {_seed}: entry {index} was committed as {_committed[index]} and as {entry}");
                    return;
                }
            }
        }

        private void Send(DetectingNode sender, RaftMessage message)
        {
            var from = Array.IndexOf(_machines, sender);
            if (from < 0 || _random.NextDouble() < _lossRate)
            {
                return;
            }

            if (message is RaftMessage.AppendAccepted)
            {
                _acknowledgers.Add(from);
            }

            var link = _links[from, MachineOf(message.To, from)] ??= [];
            link.Enqueue(message);
        }

        private int MachineOf(ulong member, int seenFrom) => member == 1 ? _talksTo[seenFrom] : (int)member;

        private Incarnation Now() => new(_clock += (ulong)_random.Next(1, 5000));
    }
}
