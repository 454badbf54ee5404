using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Kv.Actors.Events;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Client.Akka;

/// <summary>Registers projections with Akka.Hosting.</summary>
public static class KvProjectionExtensions
{
    /// <summary>Passes stored events to a handler, in order and in one process at a time. It resumes from an offset in the store.</summary>
    /// <remarks>
    /// Writes through the <see cref="KvProjectionContext"/> take effect exactly once; anything else that the handler does happens at least once. If it
    /// throws, the event is retried with back-off, and the health check <c>kv-projection-NAME</c> is degraded.
    /// </remarks>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence().WithKvProjection("last-order", "order", (envelope, context) =>
    /// {
    ///     context.Put(envelope.PersistenceId, $"{envelope.Event}");
    ///     return Task.CompletedTask;
    /// }));
    /// </code></example>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="name">Identifies the offset and the read model.</param>
    /// <param name="tag">The tag of the events; null for all events.</param>
    /// <param name="handler">Handles one event. The next one waits for its task.</param>
    /// <exception cref="ArgumentException">The name or the tag is empty or too long, or the name is taken.</exception>
    public static AkkaConfigurationBuilder WithKvProjection(
        this AkkaConfigurationBuilder builder, string name, string? tag, Func<EventEnvelope, KvProjectionContext, Task> handler) =>
        builder.WithKvProjection(new KvProjectionOptions { Name = name, Tag = tag }, handler);

    /// <summary>Registers a projection with options, such as its version.</summary>
    /// <exception cref="ArgumentException">The name or the tag is empty or too long, or the name is taken.</exception>
    public static AkkaConfigurationBuilder WithKvProjection(
        this AkkaConfigurationBuilder builder, KvProjectionOptions options, Func<EventEnvelope, KvProjectionContext, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return Register(builder, options, new ProjectionHandler(HandleEachAsync, TakesBatches: false));

        async Task HandleEachAsync(KvProjectionBatch batch, KvProjectionContext context)
        {
            foreach (var envelope in batch.Events)
            {
                await handler(envelope, context).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Registers a projection whose handler gets all events that wait, up to 1,000 and about 4 MiB.</summary>
    /// <remarks>A batch that fails is retried in halves, until the failing event is alone.</remarks>
    /// <example><code>
    /// var options = new KvProjectionOptions
    /// {
    ///     Name = "latest",
    ///     OnReset = _ => File.WriteAllTextAsync("offset", ""),
    ///     LoadOffset = _ => File.ReadAllTextAsync("offset"),
    /// };
    /// builder.Services.AddAkka("shop", akka => akka.WithKvBatchProjection(options, (batch, _) => File.WriteAllTextAsync("offset", batch.Offset)));
    /// </code></example>
    /// <exception cref="ArgumentException">An option is invalid, or the name is taken.</exception>
    public static AkkaConfigurationBuilder WithKvBatchProjection(
        this AkkaConfigurationBuilder builder, KvProjectionOptions options, Func<KvProjectionBatch, KvProjectionContext, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return Register(builder, options, new ProjectionHandler(handler, TakesBatches: true));
    }

    private static AkkaConfigurationBuilder Register(AkkaConfigurationBuilder builder, KvProjectionOptions options, ProjectionHandler handler)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.Version);
        if (options.LoadOffset is not null && (options.OnReset is null || !handler.TakesBatches))
        {
            throw new ArgumentException("LoadOffset needs WithKvBatchProjection, and an OnReset that clears the read model and its offset.", nameof(options));
        }

        CheckNames(options);
        var registry = builder.Setups.OfType<ProjectionRegistry>().FirstOrDefault() ?? new ProjectionRegistry();
        registry.Add(options, handler);
        var name = $"kv-projection-{options.Name}";
        return builder.AddSetup(registry)
            .AddStartup((system, _) => SystemTask.Start(system, name, KvProjection.Get(system, options.Name).Candidate.RunAsync))
            .WithHealthCheck(name, (system, _, _) => Task.FromResult(CheckHealth(system, options.Name)));
    }

    private static void CheckNames(KvProjectionOptions options)
    {
        ArgumentException.ThrowIfNullOrEmpty(options.Name);
        var keys = new EventKeys("");
        _ = keys.ProjectionOf(options.Name);
        if (options.Tag is not null)
        {
            _ = keys.TagOf(options.Tag);
        }
    }

    /// <summary>A failing projection is only degraded: it would fail on any node, so neither a restart nor fewer requests help.</summary>
    private static HealthCheckResult CheckHealth(ActorSystem system, string name) => KvProjection.Get(system, name).Candidate.Problem is { } problem
        ? HealthCheckResult.Degraded($"the projection {name} {problem}")
        : HealthCheckResult.Healthy();
}
