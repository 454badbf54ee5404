using System.Reflection;
using Akka.Actor;

namespace Kv.Client.Akka;

/// <summary>The name and the address under which a node is discovered.</summary>
/// <param name="Address"><c>HOST:PORT</c>.</param>
internal sealed record ContactPoint(string Service, string Address)
{
    private const BindingFlags AnyMember = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // Akka.Management is optional, and its settings may come from Setup objects instead of HOCON. So they are read by reflection.
    private static readonly Type? _management = Type.GetType("Akka.Management.Dsl.AkkaManagement, Akka.Management");
    private static readonly Type? _bootstrap = Type.GetType("Akka.Management.Cluster.Bootstrap.ClusterBootstrap, Akka.Management");

    /// <summary>Returns the contact point that Cluster Bootstrap expects, or else the system's name and remote address; null without remoting.</summary>
    /// <exception cref="MissingMemberException">This version of Akka.Management keeps its settings elsewhere.</exception>
    public static ContactPoint? Of(ExtendedActorSystem system)
    {
        if (Extension(system, _bootstrap) is not { } bootstrap)
        {
            var remote = system.Provider.DefaultAddress;
            return remote.HasGlobalScope ? new ContactPoint(system.Name, $"{remote.Host}:{remote.Port}") : null;
        }

        if (Extension(system, _management) is not { } management)
        {
            return null;                                       // it has not started yet
        }

        var discovery = Property(Property(bootstrap, "Settings"), "ContactPointDiscovery");
        var service = discovery.GetType().InvokeMember("EffectiveName", AnyMember | BindingFlags.InvokeMethod, null, discovery, [system], null);
        var http = Property(Property(management, "Settings"), "Http");
        var host = new UriBuilder { Host = $"{Property(http, "Hostname")}" }.Host;          // puts an IPv6 address in brackets
        return new ContactPoint($"{service}", $"{host}:{Property(http, "Port")}");
    }

    private static object? Extension(ActorSystem system, Type? type) => type is not null && system.TryGetExtension(type, out var found) ? found : null;

    private static object Property(object owner, string name) =>
        owner.GetType().GetProperty(name, AnyMember)?.GetValue(owner) ?? throw new MissingMemberException(owner.GetType().FullName, name);
}
