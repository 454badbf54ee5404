using Akka.Actor;

namespace Kv.Actors.EventStore;

/// <summary>Connects the persistence plug-ins of an actor system to the member, which may start after them.</summary>
internal sealed class EventStoreExtension : IExtension
{
    private readonly TaskCompletionSource<EventStoreFeature> _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile EventStoreFeature? _member;

    /// <summary>The member's store; null until the member has started.</summary>
    public EventStoreFeature? Member => _member;

    /// <summary>Returns the extension of an actor system.</summary>
    public static EventStoreExtension For(ActorSystem system) => (EventStoreExtension)system.RegisterExtension(Provider.Instance)!;

    /// <summary>Sets <see cref="Member"/>, and resumes the plug-ins that wait for it.</summary>
    public void Connect(EventStoreFeature member)
    {
        _member = member;
        _connected.TrySetResult(member);
    }

    /// <summary>Waits until the member has started.</summary>
    public ValueTask<EventStoreFeature> WaitAsync() => _member is { } member ? new(member) : new(_connected.Task);

    private sealed class Provider : ExtensionIdProvider<EventStoreExtension>
    {
        public static readonly Provider Instance = new();

        public override EventStoreExtension CreateExtension(ExtendedActorSystem system) => new();
    }
}
