using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Client.Akka;

namespace Kv.Hosting;

/// <summary>Adds a member of the service to an application's own actor system.</summary>
public static class KvNodeHostingExtensions
{
    /// <summary>
    /// Adds a member. It starts with the actor system and stops before it. It serves etcd clients at <c>kv.client.listen-urls</c>,
    /// and the application's actors can use it.
    /// </summary>
    /// <remarks>
    /// Actors that are added after it get it with <c>KvNode.Of(system)</c>. It logs to the host's loggers. The health check
    /// <c>kv-node</c> fails when the member can no longer work. With <c>kv.akka.cluster = on</c>, the check <c>kv-cluster</c> reports on the Akka cluster.
    /// </remarks>
    /// <example><code>
    /// builder.Services.AddAkka("kv", akka => akka
    ///     .WithKvNode("kv.data-dir = /var/lib/shop")
    ///     .WithActors((system, _) => system.ActorOf(Props.Create(() => new Orders(KvNode.Of(system).Context)))));
    /// </code></example>
    /// <param name="akka">The actor system's builder.</param>
    /// <param name="hocon">Settings as in the service's <c>--hocon</c> file, which override the defaults in <c>hocon/reference.conf</c>.</param>
    /// <exception cref="InvalidDataException">A setting is invalid; the message names it.</exception>
    public static AkkaConfigurationBuilder WithKvNode(this AkkaConfigurationBuilder akka, string hocon = "")
    {
        ArgumentNullException.ThrowIfNull(akka);
        ArgumentNullException.ThrowIfNull(hocon);
        var member = EmbeddedMember.Create(hocon);
        if (TestClusterMarker.IsIn(akka))
        {
            return TestClusterMarker.StandIn(akka, hocon);
        }

        PluginHocon.CheckAtStart(akka);
        member.AddTo(akka);
        akka.AddSetup(new ProjectionStoreSetup(MemberProjectionStore.Open));
        return akka.AddHocon(member.Config, HoconAddMode.Prepend)
            .AddHocon(ReferenceConfig.EventPlugins, HoconAddMode.Append)              // the application may name other plug-ins

            // Actors start in the order in which they are added. Startup tasks run after all of them.
            .StartActors(new ActorStarter((system, _) => member.StartAsync(system, akka.Configuration.Value)))
            .WithHealthCheck("kv-node", (_, _, _) => Task.FromResult(member.Check()));
    }
}
