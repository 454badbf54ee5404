namespace Kv.Client.Akka;

/// <summary>The settings of a projection.</summary>
/// <example><code>
/// var options = new KvProjectionOptions
/// {
///     Name = "export",
///     Tag = "order",
///     Version = 2,
///     ReadJournal = KvReadJournal.Identifier,
///     OnReset = context => File.WriteAllTextAsync("orders.txt", "", context.CancellationToken),
/// };
/// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence().WithKvProjection(
///     options, (envelope, context) => File.AppendAllTextAsync("orders.txt", $"{envelope.Event}\n", context.CancellationToken)));
/// </code></example>
public sealed record KvProjectionOptions
{
    /// <summary>Identifies the offset and the read model. Of all processes that register a name for one journal, one runs the projection.</summary>
    public required string Name { get; init; }

    /// <summary>The tag of the events to handle; null for all events.</summary>
    public string? Tag { get; init; }

    /// <summary>The version of the handler, from 1. The first process with a higher version rebuilds the read model, and lower versions stop.</summary>
    /// <remarks>If events of its tag were deleted, the lower version keeps running until an operator accepts the loss. The health check says how.</remarks>
    public int Version { get; init; } = 1;

    /// <summary>The path of the journal's queries.</summary>
    public string ReadJournal { get; init; } = KvReadJournal.Identifier;

    /// <summary>Runs before the first event and after each reset, at least once. Use it to clear a read model that is not in the store.</summary>
    public Func<KvProjectionContext, Task>? OnReset { get; init; }

    /// <summary>Reads the last <see cref="KvProjectionBatch.Offset"/> that the handler has committed in its own database; empty if there is none.</summary>
    /// <remarks>It needs <c>WithKvBatchProjection</c>, and an <see cref="OnReset"/> that also clears this offset.</remarks>
    public Func<KvProjectionContext, Task<string>>? LoadOffset { get; init; }

    /// <summary>Decides whether an event that has failed is skipped instead of retried. Each skipped event is recorded in the store.</summary>
    public Func<KvProjectionFailure, bool>? ShouldSkip { get; init; }
}
