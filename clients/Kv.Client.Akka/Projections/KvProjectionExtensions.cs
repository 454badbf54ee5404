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

    /// <summary>Registers a projection that reads another journal, or clears an external read model at a reset.</summary>
    /// <exception cref="ArgumentException">The name or the tag is empty or too long, or the name is taken.</exception>
    public static AkkaConfigurationBuilder WithKvProjection(
        this AkkaConfigurationBuilder builder, KvProjectionOptions options, Func<EventEnvelope, KvProjectionContext, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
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
