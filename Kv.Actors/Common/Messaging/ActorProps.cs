using Akka.Actor;

namespace Kv.Actors.Messaging;

/// <summary>
/// Creates the <see cref="Props"/> of actors from a plain function, where
/// <see cref="Props.Create{TActor}(System.Linq.Expressions.Expression{Func{TActor}}, SupervisorStrategy)"/> takes an expression tree.
/// </summary>
internal static class ActorProps
{
    /// <summary>Creates <see cref="Props"/>.</summary>
    /// <param name="create">Creates the actor, on each start and restart.</param>
    public static Props Of<T>(Func<T> create)
        where T : ActorBase => Props.CreateBy(new Producer<T>(create));

    private sealed class Producer<T>(Func<T> create) : IIndirectActorProducer
        where T : ActorBase
    {
        public Type ActorType => typeof(T);

        public ActorBase Produce() => create();

        public void Release(ActorBase actor)
        {
        }
    }
}
