using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Auth;

namespace Kv.Actors.Replication;

/// <summary>The parameters of a <see cref="StoreActor"/>.</summary>
/// <param name="Shared">Clock, executor and metrics.</param>
/// <param name="Limits">Times and sizes.</param>
internal sealed record StoreActorSetup(MemberState Member, SharedServices Shared, StoreLimits Limits)
{
    /// <summary>The state, empty; a checkpoint may fill it.</summary>
    public required StateMachine Machine { get; init; }

    /// <summary>Keeps the leader's deadlines; it is told of grants before their callers are answered.</summary>
    public required IActorRef Lessor { get; init; }

    /// <summary>Gets every applied batch.</summary>
    public required IActorRef WatchHub { get; init; }

    /// <summary>Raises the alarm that this member's quota is used up.</summary>
    public required Action RaiseNoSpace { get; init; }

    /// <summary>Raises (true) or clears the alarm for memory. Only a store with a limit for keys needs it.</summary>
    public Func<bool, Task> SetMemoryAlarm { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Receives the tokens of applied logins; null where logins are not used.</summary>
    public SimpleTokens? Tokens { get; init; }
}
