using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Kv.Actors.Clustering;
using Kv.Actors.Dispatch;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;

namespace Kv.Actors.AkkaCluster;

/// <summary>The parts of the actor system that a member has in the Akka cluster.</summary>
/// <param name="Name">The name that all actor systems in the cluster share.</param>
/// <param name="Streams">The streams of its Akka.Remote.</param>
/// <param name="MaxBytes">Size limit of a message.</param>
/// <param name="Timeouts">When the node is suspended and evicted.</param>
internal sealed record AkkaClusterParts(string Name, Config Config, MemberAkkaStreams Streams, int MaxBytes, NodeTimeouts Timeouts);

/// <summary>Runs the member's actor system in the Akka cluster, separately from the node's own. If it has to leave, a new system replaces it.</summary>
internal sealed class AkkaClusterHost(AkkaClusterParts parts, IClusterStore store, ActorPacer? pacer, TimeProvider clock, ILoggingAdapter log)
{
    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(30);

    /// <summary>Time for an actor system to hand its shards and singletons over when the member stops.</summary>
    private static readonly TimeSpan _leaveTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private Task? _running;

    /// <summary>The current actor system; null between two.</summary>
    public ActorSystem? System { get; private set; }

    /// <summary>Starts the first actor system. Further calls have no effect.</summary>
    /// <param name="started">Called with each new actor system, before it joins the cluster.</param>
    public void Start(Action<ActorSystem> started) => _running ??= Task.Run(() => RunAsync(started));

    /// <summary>Leaves the cluster gracefully.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await (_running ?? Task.CompletedTask).ConfigureAwait(false);
    }

    private async Task RunAsync(Action<ActorSystem> started)
    {
        var pause = _shortestPause;
        while (!_stopping.IsCancellationRequested)
        {
            var began = clock.GetTimestamp();
            try
            {
                await RunOnceAsync(started).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)          // no failure of Akka or an extension may stop the store
            {
                log.Error(failure, "the actor system in the Akka cluster failed, and is started again: {0}", failure.GetBaseException().Message);
            }

            pause = clock.GetElapsedTime(began) > _longestPause ? _shortestPause : pause;
            await Task.Delay(pause, clock, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = pause * 2 < _longestPause ? pause * 2 : _longestPause;
        }
    }

    /// <summary>Runs one actor system until it ends, or the member stops.</summary>
    private async Task RunOnceAsync(Action<ActorSystem> started)
    {
        var policy = new MembershipPolicyActorSetup(parts.Timeouts, clock) { Pacer = pacer };
        var system = new ActorSystemImpl(parts.Name, parts.Config, ActorSystemSetup.Create(new AkkaTransportSetup(parts.Streams, parts.MaxBytes), policy));
        system.Start();
        try
        {
            System = system;
            started(system);
            policy.Store.SetResult(store);
            await system.WhenTerminated.WaitAsync(_stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!system.WhenTerminated.IsCompleted)
            {
                Task left = CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance);
                await left.WaitAsync(_leaveTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            System = null;
            if (await TerminateAsync(system).ConfigureAwait(false))
            {
                await policy.ReleaseAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Terminates an actor system. Its lease is kept while any of its actors still runs, so that no other node takes over that work.</summary>
    /// <returns>False if the process stops before the system has terminated.</returns>
    private async Task<bool> TerminateAsync(ActorSystem system)
    {
        var ended = system.Terminate();
        while (true)
        {
            await ended.WaitAsync(_leaveTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ended.IsCompleted)
            {
                return true;
            }

            log.Warning("an actor in the Akka cluster does not stop: its handler has not returned for {0} s", (long)_leaveTimeout.TotalSeconds);
            if (_stopping.IsCancellationRequested)
            {
                return false;
            }
        }
    }
}
