using Akka.Actor;
using Kv.Actors.Model;

namespace Kv.Actors.Requests;

/// <summary>A part of a member that runs beside the replicated store. The node calls each stage on all features, in the order of its list.</summary>
/// <remarks>A feature's constructor starts nothing. The stages are declared in the order in which they first run.</remarks>
internal abstract class NodeFeature
{
    /// <summary>Called for each actor system that runs user actors: the node's own, the application's, and each new one in the Akka cluster.</summary>
    public virtual void Attach(ActorSystem system)
    {
    }

    /// <summary>Called once, when Raft and the store run. The member may have no leader yet.</summary>
    public virtual void Start()
    {
    }

    /// <summary>Called before the member publishes its name and client URLs to the cluster.</summary>
    /// <returns>None, or the error that keeps the member from being published.</returns>
    public virtual Task<KvError> BeforePublishAsync() => Task.FromResult(KvError.None);

    /// <summary>Called when the member is published and about to serve clients. May be called more than once.</summary>
    public virtual void AfterPublish()
    {
    }

    /// <summary>Called when the member begins to stop, while it still takes writes. The node stops the feature's top-level actors later.</summary>
    public virtual Task StopAsync() => Task.CompletedTask;
}
