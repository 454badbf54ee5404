using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Kv.Client.Akka;
using Npgsql;

namespace KvActors.Starter;

/// <summary>Added to the template's application by <c>TemplateRoutines</c>. Version 2 counts each item twice, and cannot read <see cref="Viewed"/>.</summary>
public static class AppRoutines
{
    private static readonly int _version = int.Parse(Environment.GetEnvironmentVariable("VERSION")!);

    public static AkkaConfigurationBuilder WithRoutines(this AkkaConfigurationBuilder akka)
    {
        var sql = new SqlSales(NpgsqlDataSource.Create(Environment.GetEnvironmentVariable("DATABASE")!));
        var options = new KvProjectionOptions { Name = CartSales.Name, Tag = Cart.Tag, Version = _version, ShouldSkip = failure => failure.IsUnreadable };
        return akka
            .WithKvBatchProjection(sql.Options with { Version = _version, ShouldSkip = options.ShouldSkip }, sql.HandleAsync)
            .WithKvProjection(options, async (envelope, context) =>
            {
                for (var i = 0; i < _version; i++)
                {
                    await CartSales.CountAsync(envelope, context);
                }
            });
    }

    public static void MapRoutines(this WebApplication app) => app.MapGet(
        "/store/{item}/{count}",
        (string item, int count, bool? deletes, ActorSystem system) =>
            system.ActorOf(Props.Create(() => new Writer(item, deletes == true))).Ask<string>(count));

    public sealed class Viewed
    {
        public Viewed() => ArgumentOutOfRangeException.ThrowIfNotEqual(_version, 1);
    }

    private sealed class Writer : ReceivePersistentActor
    {
        private IActorRef _asker = ActorRefs.Nobody;

        public Writer(string item, bool deletes)
        {
            PersistenceId = item;
            object stored = item switch { "large" => new byte[1_000_000], "viewed" => new Viewed(), _ => new ItemAdded(item) };
            Command<int>(left => left > 0, left => Persist(new Tagged(stored, [Cart.Tag]), _ => Self.Forward(left - 1)));
            Command<int>(_ =>
            {
                _asker = Sender;
                SaveSnapshot(item);
            });
            Command<SaveSnapshotSuccess>(saved => DeleteMessages(deletes ? saved.Metadata.SequenceNr : 0));
            Command<DeleteMessagesSuccess>(_ => _asker.Tell("done"));
        }

        public override string PersistenceId { get; }
    }
}
