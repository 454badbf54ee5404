using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Consul;

/// <summary>Answers health checks in virtual time, and records which member ran each check.</summary>
internal sealed class FakeTargets(SimWorld world, Prng random)
{
    /// <summary>Decides whether a check passes, given its id.</summary>
    public Func<string, bool> IsHealthy { get; set; } = static _ => true;

    /// <summary>The distinct calls since the set was last cleared.</summary>
    public HashSet<(string Check, int Machine)> Calls { get; } = [];

    /// <summary>Returns the check caller of a member's process.</summary>
    public ICheckCaller CallerOn(SimProcess process) => new Caller(this, process);

    private Task<CallResult> CallAsync(SimProcess process, CheckDefinition check)
    {
        var result = new TaskCompletionSource<CallResult>();
        Calls.Add((check.Id, process.Machine.Number));
        world.Happened(Happening.Ask, process.Machine.Number, Fingerprint.Of(check.Id), 0);
        process.After(TimeSpan.FromMilliseconds(random.NextInt(1, 300)), Happening.Timer, () =>
            result.SetResult(new CallResult(IsHealthy(check.Id) ? CheckDefinition.Passing : CheckDefinition.Critical, "")));
        return result.Task;
    }

    private sealed class Caller(FakeTargets targets, SimProcess process) : ICheckCaller
    {
        public Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel) => targets.CallAsync(process, check);
    }
}
