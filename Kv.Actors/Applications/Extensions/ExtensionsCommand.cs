using Akka.Actor;
using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>The messages that <see cref="ExtensionsActor"/> accepts.</summary>
internal abstract record ExtensionsCommand
{
    private ExtensionsCommand()
    {
    }

    /// <summary>Send changes to an actor.</summary>
    public sealed record Subscribe(IActorRef Subscriber, KeyRange Range, long From) : ExtensionsCommand;

    /// <summary>Notify an actor of leadership changes.</summary>
    public sealed record SubscribeToLeadership(IActorRef Subscriber) : ExtensionsCommand;

    /// <summary>A stream or a thread of an extension has failed, outside its actor.</summary>
    /// <param name="Start">The number of the start that the failure belongs to; later starts are not affected. 0 means the current one.</param>
    public sealed record Failed(string Name, int Start, Exception Failure) : ExtensionsCommand;

    /// <summary>A reader was so slow that changes which it had not seen yet were compacted.</summary>
    /// <param name="Reader">An extension, or the path of an actor.</param>
    /// <param name="From">The first revision that is missing.</param>
    public sealed record Missed(string Reader, long From) : ExtensionsCommand;

    /// <summary>Log a consumer's warning.</summary>
    public sealed record Warn(string Text) : ExtensionsCommand;

    /// <summary>Stop all extensions for good.</summary>
    /// <param name="Done">Receives whether all extensions stopped in time.</param>
    /// <param name="IsLast">Whether extensions that do not stop in time are abandoned.</param>
    public sealed record Stop(TaskCompletionSource<bool> Done, bool IsLast) : ExtensionsCommand;

    /// <summary>Timer: stop waiting for extensions that were told to stop.</summary>
    public sealed record GiveUp(bool IsLast) : ExtensionsCommand;

    /// <summary>Timer: restart an extension.</summary>
    public sealed record Retry(string Name) : ExtensionsCommand;

    /// <summary>Timer: check whether the extensions' threads respond.</summary>
    public sealed record Check : ExtensionsCommand
    {
        public static readonly Check Instance = new();
    }
}
