using System.Threading.Channels;
using Akka.Actor;
using Kv.Testing;

namespace Kv.Actors.Tests.Raft;

/// <summary>Replaces an actor, or the node above one, and records the messages that it gets, in order.</summary>
internal sealed class Recorder
{
    private readonly Channel<object> _told = Channel.CreateUnbounded<object>();

    /// <param name="system">Where it lives.</param>
    /// <param name="child">The child to start, if any.</param>
    public Recorder(IActorRefFactory system, Props? child = null)
        : this(system, null, child)
    {
    }

    /// <param name="system">Where it lives.</param>
    /// <param name="name">The child's name; null for any name.</param>
    /// <param name="child">The child to start, if any.</param>
    public Recorder(IActorRefFactory system, string? name, Props? child = null)
    {
        var started = new TaskCompletionSource<IActorRef>();
        Ref = system.ActorOf(Props.Create(() => new Actor(_told.Writer, child, started)), name);
        Child = child is null ? ActorRefs.Nobody : started.Task.WaitAsync(PatientTestKit.Patience).GetAwaiter().GetResult();
    }

    public IActorRef Ref { get; }

    public IActorRef Child { get; }

    /// <summary>Returns the next message of a type, and skips earlier messages.</summary>
    public async Task<T> NextAsync<T>(Predicate<T>? wanted = null)
    {
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        while (true)
        {
            if (await _told.Reader.ReadAsync(patience.Token) is T message && (wanted is null || wanted(message)))
            {
                return message;
            }
        }
    }

    /// <summary>Returns the messages since the last call, those still in the mailbox included.</summary>
    public async Task<List<object>> TakeAsync()
    {
        var mark = new Mark();
        Ref.Tell(mark, ActorRefs.NoSender);
        await mark.Reached.Task.WaitAsync(PatientTestKit.Patience);
        var taken = new List<object>();
        while (_told.Reader.TryRead(out var message))
        {
            taken.Add(message);
        }

        return taken;
    }

    private sealed class Mark
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Actor : ReceiveActor
    {
        public Actor(ChannelWriter<object> told, Props? child, TaskCompletionSource<IActorRef> started)
        {
            if (child is not null)
            {
                started.TrySetResult(Context.ActorOf(child));
            }

            Receive<Mark>(static mark => mark.Reached.SetResult());
            ReceiveAny(message => told.TryWrite(message));
        }
    }
}
