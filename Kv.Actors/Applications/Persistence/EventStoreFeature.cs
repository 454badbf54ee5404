using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Requests;

namespace Kv.Actors.EventStore;

/// <summary>Lets persistent actors keep their events and snapshots in the replicated store.</summary>
/// <remarks>Akka.Persistence creates the plug-ins by their class names. They find this feature through <see cref="EventStoreExtension"/>.</remarks>
internal sealed class EventStoreFeature(RunningCore node, ExtensionServices services) : NodeFeature
{
    /// <summary>Reads and writes the store.</summary>
    public ExtensionServices Services => services;

    /// <summary>The node's own actor system, which has the plug-ins of the member's log.</summary>
    public ActorSystem NodeSystem => node.System;

    /// <summary>Size limit of one write.</summary>
    public long MaxRequestBytes => node.Setup.Settings.MaxRequestBytes;

    /// <inheritdoc/>
    public override void Attach(ActorSystem system) => EventStoreExtension.For(system).Connect(this);
}
