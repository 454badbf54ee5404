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

    /// <summary>Deletes the events up to a number.</summary>
    public static async Task DeleteAsync(ActorSystem system, string id, long to)
    {
        var journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(KvHostingExtensions.JournalPath);
        await journal.Ask<DeleteMessagesSuccess>(asker => new DeleteMessagesTo(id, to, asker), PatientTestKit.Patience, CancellationToken.None);
    }

    /// <summary>Returns the items that an actor recovers.</summary>
    public static Task<string> RecoverAsync(ActorSystem system, string id) =>
        system.ActorOf(Props.Create(() => new Reader(id))).Ask<string>(Done.Instance, PatientTestKit.Patience);

    private sealed class Reader : ReceivePersistentActor
    {
        public Reader(string id)
        {
            var items = new List<string>();
            PersistenceId = id;
            JournalPluginId = KvHostingExtensions.JournalPath;
            Recover<Ordered>(ordered => items.Add(ordered.Item));
            Command<Done>(_ => Sender.Tell(string.Join(' ', items)));
        }

        public override string PersistenceId { get; }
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
