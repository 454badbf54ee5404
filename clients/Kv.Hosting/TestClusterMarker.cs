using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting;
using Kv.Actors.Settings;

namespace Kv.Hosting;

/// <summary>Marks an actor system that uses a test's store. The application's <c>WithKvCluster</c> and <c>WithKvNode</c> then join no other.</summary>
internal sealed class TestClusterMarker : Setup
{
    /// <summary>Whether an actor system has the marker.</summary>
    public static bool IsIn(AkkaConfigurationBuilder akka) => akka.Setups.OfType<TestClusterMarker>().Any();

    /// <summary>Stands in for the application's call. As in that call, its settings and the cluster's requirements override earlier settings.</summary>
    /// <param name="akka">The actor system's builder.</param>
    /// <param name="hocon">The settings of the call.</param>
    public static AkkaConfigurationBuilder StandIn(AkkaConfigurationBuilder akka, string hocon) =>
        akka.AddHocon(ReferenceConfig.ClusterRequirements.WithFallback(ConfigurationFactory.ParseString(hocon)), HoconAddMode.Prepend);
}
