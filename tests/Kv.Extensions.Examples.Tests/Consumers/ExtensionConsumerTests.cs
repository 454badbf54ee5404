using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Consumers;

/// <summary>Uses the context of the member's host, whose consumers end with the member.</summary>
public sealed class ExtensionConsumerTests : ConsumerSpec
{
    [Fact]
    public async Task A_cancellation_callback_that_throws_is_only_a_warning()
    {
        var warnings = new ConcurrentQueue<string>();
        Member.EventStream.Subscribe(Member.ActorOf(Props.Create(() => new WarningReader(warnings))), typeof(Warning));
        Start(new Plan { Handler = RegisterAsync });
        await PutAndWaitAsync("in/a");

        await Store.DeleteAsync("kv-consumers/test/position");
        await PutAndWaitAsync("in/b");

        await Eventually.HoldsAsync(() => warnings.Any(static text => text.Contains("on its cancellation token that has thrown", StringComparison.Ordinal)));

        static Task RegisterAsync(Change change, Writes writes)
        {
            writes.Ended.Register(static () => throw new FormatException("planted"));
            return Task.CompletedTask;
        }
    }

    protected override Started Start(Plan plan, Func<Change, Writes, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(plan);
        var failure = new TaskCompletionSource<string>();
        Member.EventStream.Subscribe(Member.ActorOf(Props.Create(() => new ErrorReader(failure))), typeof(Error));
        var options = new KvConsumerOptions { IncludeExisting = plan.IncludeExisting, ListAfterGap = plan.ListAfterGap };
        KvNode.Of(Member).Context.Consume(plan.Name, KeyRange.Prefix(plan.Prefix), HandleAsync, options);
        return new Started(failure.Task, RestartMemberAsync);

        Task HandleAsync(KvConsumerChange change, KvConsumerContext context) => handler(
            new Change($"{change.Kind}", $"{change.Key}", change.Value.Memory, change.Revision),
            new Writes(
                async key => (await context.GetAsync(key))?.ToString(),
                (key, value) => context.Put(key, value),
                prefix => context.Delete(KeyRange.Prefix(prefix)),
                context.CancellationToken));
    }

    private sealed class WarningReader : ReceiveActor
    {
        public WarningReader(ConcurrentQueue<string> all) => Receive<Warning>(warning => all.Enqueue($"{warning.Message}"));
    }

    private sealed class ErrorReader : ReceiveActor
    {
        public ErrorReader(TaskCompletionSource<string> first) => Receive<Error>(error => { first.TrySetResult($"{error.Message}"); });
    }
}
