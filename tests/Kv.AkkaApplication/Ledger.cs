using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;

namespace Kv.AkkaApplication;

/// <summary>Appends a number to a ledger. The answer is the id of the process that runs the ledger.</summary>
/// <param name="Sent">The machine's monotonic time. A ledger skips old commands, so that a backlog does not hide its return.</param>
internal sealed record Add(string Id, long Number, long Sent);

/// <summary>Asks for all numbers of a ledger, separated by spaces.</summary>
internal sealed record Show(string Id);

/// <summary>Finds the entity of a command.</summary>
internal sealed class ByLedger() : HashCodeMessageExtractor(30)
{
    public override string? EntityId(object message) => (message as Add)?.Id ?? (message as Show)?.Id;
}

/// <summary>A persistent list of numbers. As the singleton, it also prints the machine's monotonic time ten times a second.</summary>
internal sealed class Ledger : ReceivePersistentActor
{
    public const string Singleton = "singleton";

    /// <summary>The time that a sender waits for an answer.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly List<long> _numbers = [];
    private ICancelable? _beats;

    public Ledger(string id)
    {
        PersistenceId = id;
        Recover<Add>(added => _numbers.Add(added.Number));
        Command<Add>(add =>
        {
            // A command needs time to be stored. Otherwise a slow ledger would only ever store commands whose senders are about to give up.
            if (Stopwatch.GetElapsedTime(add.Sent) < Patience / 2)
            {
                Persist(add, added =>
                {
                    _numbers.Add(added.Number);
                    Sender.Tell($"{Environment.ProcessId}");
                    if (Stopwatch.GetElapsedTime(added.Sent) >= Patience)
                    {
                        Console.WriteLine($"{DateTime.UtcNow:HH:mm:ss.fff} {id} has stored {added.Number} after its sender gave up");
                    }
                });
            }
        });
        Command<Show>(_ => Sender.Tell(string.Join(' ', _numbers)));
        Command<Beat>(static beat => Console.WriteLine($"beat {beat.Sent}"));
    }

    public override string PersistenceId { get; }

    protected override void PreStart()
    {
        if (PersistenceId == Singleton)
        {
            var (self, interval) = (Self, TimeSpan.FromMilliseconds(100));
            _beats = Context.System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
                interval, interval, () => self.Tell(new Beat(Stopwatch.GetTimestamp()), ActorRefs.NoSender));
        }
    }

    protected override void PostStop()
    {
        _beats?.Cancel();
        base.PostStop();
    }

    /// <summary>A message of the singleton to itself. A pause may fall into its handler, so only an earlier time proves that the fence was open.</summary>
    /// <param name="Sent">The machine's monotonic time.</param>
    private sealed record Beat(long Sent);
}
