using Akka.Persistence.Query;

namespace Kv.Client.Akka;

/// <summary>Consecutive events that a projection handles together.</summary>
/// <param name="Events">In the order in which they were stored. There may be none, if they were skipped or their adapters have dropped them.</param>
/// <param name="PreviousOffset">With <see cref="KvProjectionOptions.LoadOffset"/>: unless the database has this offset, the handler must throw.</param>
/// <param name="Offset">With <see cref="KvProjectionOptions.LoadOffset"/>: the offset to commit with the events, of up to 64 ASCII characters.</param>
/// <example><code>
/// void Print(KvProjectionBatch batch) => Console.WriteLine($"{batch.Events.Count} events from {batch.PreviousOffset} to {batch.Offset}");
/// </code></example>
public sealed record KvProjectionBatch(IReadOnlyList<EventEnvelope> Events, string PreviousOffset, string Offset);
