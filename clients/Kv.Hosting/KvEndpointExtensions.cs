using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Hosting;

/// <summary>Serves the member in an application's actor system through the application's own web server.</summary>
public static class KvEndpointExtensions
{
    /// <summary>
    /// Maps the API of the member that <see cref="KvNodeHostingExtensions.WithKvNode"/> adds: gRPC, JSON under <c>/v3/</c>,
    /// <c>/health</c>, <c>/metrics</c> and <c>/version</c>.
    /// </summary>
    /// <remarks>
    /// The member then opens no listener for clients; the application provides addresses, TLS and middleware. gRPC needs HTTP/2, which Kestrel serves
    /// without TLS only on a separate port (<c>Protocols = HttpProtocols.Http2</c>). With <c>kv.client.tls.client-cert-auth</c> the common name of an
    /// accepted client certificate is the user name. If the application has a page at one of these paths, it replaces the member's.
    /// </remarks>
    /// <example><code>
    /// var web = WebApplication.CreateBuilder();
    /// web.Services.AddAkka("shop", akka => akka.WithKvNode("kv.data-dir = /var/lib/shop"));
    /// var app = web.Build();
    /// app.MapKvServices();
    /// </code></example>
    /// <param name="endpoints">The application.</param>
    /// <returns>Adds conventions to all endpoints, such as <c>RequireHost("*:2379")</c>.</returns>
    /// <exception cref="InvalidOperationException">There is no member, or it is already mapped.</exception>
    public static IEndpointConventionBuilder MapKvServices(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var akka = endpoints.ServiceProvider.GetService<AkkaConfigurationBuilder>();
        return akka is not null && EmbeddedMember.Of(akka) is { } member
            ? member.Map(endpoints)
            : throw new InvalidOperationException(
                "There is no member to serve: add one with builder.Services.AddAkka(\"NAME\", "
                    + "akka => akka.WithKvNode(\"…\")) before the application is built.");
    }
}
