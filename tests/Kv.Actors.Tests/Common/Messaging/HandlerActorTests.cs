using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Messaging;

public sealed class HandlerActorTests : PatientTestKit
{
    [Fact]
    public void The_first_handler_that_takes_a_message_handles_it()
    {
        var actor = Start(self =>
        {
            self.On<int>(n => $"small {n}", static n => n < 10);
            self.On<int>(n => $"number {n}");
            self.On<object>(message => $"other {message}");
        });
        Assert.Equal(["small 1", "number 10", "other x"], Ask(actor, 1, 10, "x"));
    }

    [Fact]
    public void A_message_without_a_handler_is_published_as_unhandled()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(UnhandledMessage));
        var actor = Start(static self => self.On<int>(static n => $"number {n}"));
        actor.Tell("x", TestActor);
        var unhandled = ExpectMsg<UnhandledMessage>(cancellationToken: TestContext.Current.CancellationToken);
        Assert.Equal(("x", actor), (unhandled.Message, unhandled.Recipient));
    }

    [Fact]
    public void Become_replaces_all_handlers_also_in_the_constructor()
    {
        var actor = Start(static self =>
        {
            self.On<int>(static n => $"never {n}");
            self.Next(() => self.On<int>(n =>
            {
                self.Next(() => self.On<object>(static message => $"later {message}"));
                return $"first {n}";
            }));
        });
        Assert.Equal(["first 1", "later 2", "later x"], Ask(actor, 1, 2, "x"));
    }

    [Fact]
    public void The_next_message_waits_for_an_asynchronous_handler()
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = Start(self =>
        {
            self.OnAsync<int>(done.Task);
            self.On<string>(static text => text);
        });
        actor.Tell(1, TestActor);
        actor.Tell("behind it", TestActor);
        done.SetResult();
        Assert.Equal(["waited for 1", "behind it"], Answers(2));
    }

    [Fact]
    public void An_actor_that_fails_starts_again_with_the_handlers_of_its_constructor()
    {
        var actor = Start(static self => self.On<int>(n =>
        {
            self.Next(static () => { });
            return 10 / n > 0 ? $"number {n}" : "";
        }));
        actor.Tell(0, TestActor);
        Assert.Equal(["number 1"], Ask(actor, 1));
    }

    [Fact]
    public void Props_name_the_actor_class_so_that_Akka_chooses_its_mailbox()
    {
        var props = ActorProps.Of(static () => new Answerer(static _ => { })).WithDispatcher("some");
        Assert.Equal((typeof(Answerer), "some"), (props.Type, props.Dispatcher));
    }

    private IActorRef Start(Action<Answerer> configure) => Sys.ActorOf(ActorProps.Of(() => new Answerer(configure)));

    private List<string> Ask(IActorRef actor, params object[] messages)
    {
        Array.ForEach(messages, message => actor.Tell(message, TestActor));
        return Answers(messages.Length);
    }

    private List<string> Answers(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => ExpectMsg<string>(cancellationToken: TestContext.Current.CancellationToken))];

    /// <summary>Sends back what its handlers return.</summary>
    private sealed class Answerer : HandlerActor
    {
        public Answerer(Action<Answerer> configure) => configure(this);

        public void On<T>(Func<T, string> answer, Predicate<T>? isMeant = null) => Receive(message => Sender.Tell(answer(message)), isMeant);

        public void OnAsync<T>(Task task) => ReceiveAsync<T>(async message =>
        {
            await task;
            Sender.Tell($"waited for {message}");
        });

        public void Next(Action configure) => Become(configure);
    }
}
