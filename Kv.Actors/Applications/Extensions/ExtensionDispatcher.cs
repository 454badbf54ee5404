using Akka.Actor;
using Akka.Configuration;
using Akka.Streams;

namespace Kv.Actors.Extensions;

/// <summary>The dispatcher of an extension: one thread for its actor and its streams.</summary>
internal static class ExtensionDispatcher
{
    /// <summary>The path of its configuration.</summary>
    public static string IdOf(string extension) => $"kv.extension-dispatcher.{extension}";

    /// <summary>Creates the default configuration of the extensions' dispatchers. The operator's configuration can override each.</summary>
    public static Config Defaults(IEnumerable<ExtensionType> extensions) =>
        ConfigurationFactory.ParseString(string.Join('\n', extensions.Select(static extension => $$"""
        {{IdOf(extension.Name)}} {
          executor = "Kv.Actors.Node.SingleThreadExecutorConfigurator, Kv.Actors"
          throughput = 30
          low-priority = on
        }
        """)));

    /// <summary>Creates a materializer for an extension's streams: on its dispatcher, unless the operator's settings name one for all streams.</summary>
    /// <remarks>
    /// The streams' supervisor is a child of <paramref name="parent"/>. With a top-level supervisor, a stream would wait for it to start while blocking the
    /// thread that it needs.
    /// </remarks>
    public static ActorMaterializer Materializer(IActorContext parent, string extension)
    {
        var system = parent.System;
        var settings = ActorMaterializerSettings.Create(system);
        return ActorMaterializer.Create(
            parent, string.IsNullOrEmpty(system.Settings.Config.GetString("akka.stream.materializer.dispatcher"))
                ? settings.WithDispatcher(IdOf(extension))
                : settings);
    }
}
