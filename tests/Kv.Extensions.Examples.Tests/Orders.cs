using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Kv.Client.Akka;
using Kv.Testing;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Persists a tagged event for each item of an order, in the store.</summary>
internal static class Orders
{
    public const string Tag = "order";

    /// <summary>Stores the events in one transaction.</summary>
    public static async Task PersistAsync(ActorSystem system, string id, params string[] items)
    {
        var actor = system.ActorOf(Props.Create(() => new Customer(id)));
        await actor.Ask<Done>(items, PatientTestKit.Patience);
        system.Stop(actor);
    }

    private sealed class Customer : ReceivePersistentActor
    {
        public Customer(string id)
        {
            PersistenceId = id;
            JournalPluginId = KvHostingExtensions.JournalPath;
            Command<string[]>(items =>
            {
                PersistAll(items.Select(static item => new Tagged(new Ordered(item), [Tag])), static _ => { });
                DeferAsync(Done.Instance, done => Sender.Tell(done));
            });
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery => Recovery.None;
    }
}

/// <summary>The event of <see cref="Orders"/>.</summary>
internal sealed record Ordered(string Item);
