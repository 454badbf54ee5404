using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Simulation.Clients;

namespace Kv.Simulation.Extensions;

/// <summary>Runs an extension on three simulated members, and gives the clients of a <see cref="KvScenario"/> access to them.</summary>
public sealed class KvSimulation
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    private readonly SimCaller _caller;
    private readonly ExtensionHistory _history;

    internal KvSimulation(SimCaller caller, ExtensionHistory history) => (_caller, _history) = (caller, history);

    /// <summary>Simulated time since the beginning.</summary>
    public TimeSpan Now => new(_caller.World.Timeline.Now);

    /// <summary>Runs an extension under faults, once for each seed. It needs no test framework.</summary>
    /// <typeparam name="TExtension">The actor class.</typeparam>
    /// <exception cref="ViolationException">A condition was not met. The message has the seed, the faults, the writes and the final keys.</exception>
    /// <exception cref="ArgumentException">The scenario has no seed or no condition.</exception>
    public static void Run<TExtension>(KvScenario scenario)
        where TExtension : ActorBase
    {
        ArgumentNullException.ThrowIfNull(scenario);
        if (scenario is { Seeds.Count: 0 } or { Always: null, Eventually: null })
        {
            throw new ArgumentException("A scenario needs a seed, and Always or Eventually.", nameof(scenario));
        }

        foreach (var seed in scenario.Seeds)
        {
            new ScenarioRun(seed, typeof(TExtension), scenario, aimsAtWrites: true).Run();
        }
    }

    /// <summary>Draws a number from the seed: 0 or more, below <paramref name="limit"/>.</summary>
    public int Next(int limit) => _caller.Random.NextInt(limit);

    /// <summary>Waits in simulated time. Await only this class's methods; any other await would leave the simulation's thread.</summary>
    public Task DelayAsync(TimeSpan span) => _caller.Sleep(span);

    /// <summary>Commits transactions one after another, a second apart, so that they meet many faults.</summary>
    /// <param name="count">The number of transactions.</param>
    /// <param name="create">Creates each from its number, counted from 0.</param>
    /// <inheritdoc cref="CommitAsync" path="/exception"/>
    public async Task CommitEachSecondAsync(int count, Func<int, KvTxn> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        for (var i = 0; i < count; i++)
        {
            await CommitAsync(create(i));
            await DelayAsync(TimeSpan.FromSeconds(1));
        }
    }

    /// <summary>
    /// Runs a transaction through any member, and retries through another if there is no response. It may therefore be applied more than once, unless
    /// a condition prevents that.
    /// </summary>
    /// <exception cref="KvException">A member refused the transaction permanently.</exception>
    public async Task<KvTxnResult> CommitAsync(KvTxn txn)
    {
        ArgumentNullException.ThrowIfNull(txn);
        if (RequestValidation.CheckTxn(txn.Request, int.MaxValue) is var invalid and not KvError.None)
        {
            throw new KvException(invalid);
        }

        var line = _history.AddClientWrite(Now.Ticks, txn.Request);
        while (true)
        {
            var reply = await _caller.Call(
                _caller.AnyMember(), node => KvCalls.ProposeAsync<TxnResponse>(node, new InternalRaftRequest { Txn = txn.Request.Clone() }), _patience);
            var outcome = reply.Value;
            if (reply.Answered && outcome.Ok)
            {
                line.Record(outcome);
                return new KvTxnResult(outcome.Value.Succeeded, outcome.Value.Header.Revision);
            }

            if (reply.Answered
                && outcome.Error is KvError.TooManyOps or KvError.DuplicateKey or KvError.EmptyKey or KvError.RequestTooLarge or KvError.LeaseNotFound)
            {
                throw new KvException(outcome.Error);
            }

            line.IsRepeated = true;
            await DelayAsync(TimeSpan.FromMilliseconds(20 + Next(200)));
        }
    }
}
