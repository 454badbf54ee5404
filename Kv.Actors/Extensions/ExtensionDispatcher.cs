using Akka.Actor;
using Akka.Configuration;
using Akka.Streams;

namespace Kv.Actors.Extensions;

/// <summary>The dispatcher of an extension: one thread for its actor and its streams.</summary>
internal static class ExtensionDispatcher
{
    /// <summary>The path of its configuration.</summary>
    public static string IdOf(string extension) => $"kv.extension-dispatcher.{extension}";

    /// <summary>Creates the configuration of the extensions' dispatchers; the operator's own may replace each.</summary>
    public static Config Defaults(IEnumerable<ExtensionType> extensions) => ConfigurationFactory.ParseString(string.Join('\n', extensions.Select(static extension => $$"""
        {{IdOf(extension.Name)}} {
          executor = "Kv.Actors.Node.SingleThreadExecutorConfigurator, Kv.Actors"
          throughput = 30
          low-priority = on
        }
        """)));

    /// <summary>Creates a materializer for an extension's streams: on its dispatcher, unless the operator's settings name one for all streams.</summary>
    /// <remarks>Their supervisor is a child of <paramref name="parent"/>. A stream would wait for a top-level one to start, on the very thread that the supervisor needs.</remarks>
    public static ActorMaterializer Materializer(IActorContext parent, string extension)
    {
        var system = parent.System;
        var settings = ActorMaterializerSettings.Create(system);
        return ActorMaterializer.Create(parent, string.IsNullOrEmpty(system.Settings.Config.GetString("akka.stream.materializer.dispatcher")) ? settings.WithDispatcher(IdOf(extension)) : settings);
    }
}
