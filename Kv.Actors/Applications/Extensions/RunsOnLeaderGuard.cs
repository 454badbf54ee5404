using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace Kv.Actors.Extensions;

/// <summary>Refuses an application's actors that have <see cref="RunsOnLeaderAttribute"/> and would run on every node.</summary>
/// <remarks>Akka has no hook before an actor's constructor, so the actor is stopped after it, before its first message.</remarks>
internal sealed class RunsOnLeaderGuard : ActorProducerPluginBase, IExtension
{
    private readonly Func<bool> _isOnlyMember;
    private volatile string? _refusal;

    private RunsOnLeaderGuard(Func<bool> isOnlyMember) => _isOnlyMember = isOnlyMember;

    /// <summary>Describes the last refused actor; null if there was none.</summary>
    public string? Refusal => _refusal;

    /// <summary>Whether the calling code runs in a refused actor, such as in its constructor.</summary>
    public static bool IsCallerRefused => ActorCell.GetCurrentSelfOrNoSender() is ActorRefWithCell { Underlying: { } cell }
        && cell.System.TryGetExtension(typeof(RunsOnLeaderGuard), out var guard)
        && ((RunsOnLeaderGuard)guard).Refuses(cell);

    /// <summary>Guards an actor system.</summary>
    /// <param name="isOnlyMember">Whether this process is the only member of the store, and so always its leader.</param>
    public static RunsOnLeaderGuard AddTo(ActorSystem system, Func<bool> isOnlyMember)
    {
        var guard = new RunsOnLeaderGuard(isOnlyMember);
        system.RegisterExtension(new Provider(guard));

        // Akka's Register would change the list while the starting actors of other threads enumerate it.
        ref var plugins = ref PluginsOf(((ExtendedActorSystem)system).ActorPipelineResolver);
        Volatile.Write(ref plugins, [.. plugins, guard]);
        return guard;
    }

    /// <inheritdoc/>
    public override bool CanBeAppliedTo(Type actorType) => actorType.IsDefined(typeof(RunsOnLeaderAttribute), inherit: true);

    /// <inheritdoc/>
    public override void AfterIncarnated(ActorBase actor, IActorContext context)
    {
        if (!Refuses((ICell)context))
        {
            return;
        }

        var type = actor.GetType();
        _refusal = $"the actor {type.Name} is stopped: it has [RunsOnLeader], but ActorOf starts it on every node. Start it as a cluster singleton, "
            + $"or with kv.extensions = [\"{type.FullName}, {type.Assembly.GetName().Name}\"] in the settings of WithKvNode";
        context.GetLogger().Error("{0}", _refusal);
        context.Stop(context.Self);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_plugins")]
    private static extern ref List<IActorProducerPlugin> PluginsOf(ActorProducerPipelineResolver resolver);

    /// <summary>Whether one of an actor's ancestors ensures that it runs once.</summary>
    private static bool IsManaged(ICell cell)
    {
        if (cell.Self.Path.Elements.Count <= 1 || cell.Parent is not ActorRefWithCell { Underlying: { } parent })
        {
            return false;
        }

        return parent.Props.Type.Name is nameof(ExtensionsActor) or "ClusterSingletonManager" || IsManaged(parent);
    }

    private bool Refuses(ICell cell) => CanBeAppliedTo(cell.Props.Type) && !IsManaged(cell) && !_isOnlyMember();

    private sealed class Provider(RunsOnLeaderGuard guard) : ExtensionIdProvider<RunsOnLeaderGuard>
    {
        public override RunsOnLeaderGuard CreateExtension(ExtendedActorSystem system) => guard;
    }
}
