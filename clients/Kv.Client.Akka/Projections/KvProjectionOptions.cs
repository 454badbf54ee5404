namespace Kv.Client.Akka;

/// <summary>The settings of a projection.</summary>
/// <example><code>
/// var options = new KvProjectionOptions
/// {
///     Name = "export",
///     Tag = "order",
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

    /// <summary>The path of the journal's queries.</summary>
    public string ReadJournal { get; init; } = KvReadJournal.Identifier;

    /// <summary>Runs before the first event and after each reset, at least once. Use it to clear a read model that is not in the store.</summary>
    public Func<KvProjectionContext, Task>? OnReset { get; init; }
}
