using Akka.Actor;
using Kv.Testing;

namespace Kv.Actors.Tests.Node;

/// <summary>Keeps an actor system's <c>/user</c> guardian busy, so that no top-level actor starts until it is released.</summary>
public sealed class BusyGuardian : SupervisorStrategyConfigurator
{
    /// <summary>The setting that the system needs for it.</summary>
    public const string Hocon = "\nakka.actor.guardian-supervisor-strategy = \"Kv.Actors.Tests.Node.BusyGuardian, Kv.Actors.Tests\"\n";

    /// <summary>Completes when the guardian is busy; disposing of the result releases it.</summary>
    public static async Task<IDisposable> HoldAsync(ActorSystem system)
    {
        var hold = new Hold();
        system.ActorOf(Props.Create(static () => new Failing())).Tell(hold);
        await hold.Began.Task.WaitAsync(PatientTestKit.Patience);
        return hold;
    }

    public override SupervisorStrategy Create() => new OneForOneStrategy(maxNrOfRetries: -1, withinTimeMilliseconds: -1, Decide, loggingEnabled: false);

    private static Directive Decide(Exception failure)
    {
        if (failure.Data[nameof(Hold)] is not Hold hold)
        {
            return SupervisorStrategy.DefaultDecider.Decide(failure);
        }

        hold.Began.SetResult();
        hold.Released.Task.Wait();
        return Directive.Stop;
    }

    private sealed class Hold : IDisposable
    {
        public TaskCompletionSource Began { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();

        public void Dispose() => Released.TrySetResult();
    }

    private sealed class Failing : ReceiveActor
    {
        public Failing() =>
            Receive<Hold>(static hold => throw new InvalidOperationException("for the guardian to decide") { Data = { [nameof(Hold)] = hold } });
    }
}
