using Akka.Actor;
using Kv.Actors.Settings;
using AkkaPersistence = Akka.Persistence.Persistence;

namespace Kv.Actors.Requests;

/// <summary>The actors that a node has started under <c>/user</c>. They can be stopped while their actor system keeps running.</summary>
internal sealed class TopLevelActors(ActorSystem system)
{
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(10);

    private readonly Stack<IActorRef> _started = new();

    public IActorRef Start(Props props, string name)
    {
        var actor = system.ActorOf(props, name);
        lock (_started)
        {
            _started.Push(actor);
        }

        return actor;
    }

    /// <summary>Stops the actors in reverse order, and then the journal and the snapshot store, which close their files.</summary>
    /// <param name="leftBehind">An actor to stop without waiting for it; null for none.</param>
    public async Task StopAsync(IActorRef? leftBehind = null)
    {
        if (_started.Count == 0)
        {
            return;
        }

        while (_started.TryPop(out var actor))
        {
            if (actor.Equals(leftBehind))
            {
                system.Stop(actor);
            }
            else
            {
                await actor.GracefulStop(_stopTimeout).ConfigureAwait(false);
            }
        }

        var persistence = AkkaPersistence.Instance.Apply(system);
        await persistence.JournalFor(ReferenceConfig.JournalId).GracefulStop(_stopTimeout).ConfigureAwait(false);
        await persistence.SnapshotStoreFor(ReferenceConfig.SnapshotStoreId).GracefulStop(_stopTimeout).ConfigureAwait(false);
    }
}
