using System.Reflection;
using Aspire.Hosting.ApplicationModel;
using Kv.Aspire.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting;

/// <summary>Adds KvActors to Aspire applications.</summary>
public static class KvActorsBuilderExtensions
{
    /// <summary>
    /// Adds a server. Projects that refer to it get its URL as a connection string, which <c>AddKvClient</c> of Kv.Client finds if
    /// the resource is named <c>kv</c>.
    /// </summary>
    /// <remarks>
    /// A published application gets a container instead of the process: the image <c>kvactors</c> of this version, with a volume and a generated
    /// root password, which the connection string contains. Publishing to Kubernetes is refused unless the volume is persistent.
    /// </remarks>
    /// <param name="builder">The application.</param>
    /// <param name="name">Name of the resource.</param>
    /// <param name="port">Port for clients; null for any free port.</param>
    /// <param name="dataDirectory">Folder for its data, which is kept; null for a temporary folder at each start. Publishing ignores it.</param>
    /// <example><code>
    /// var kv = builder.AddKvActors("kv");
    /// builder.AddProject&lt;Projects.Shop&gt;("shop").WithReference(kv).WaitFor(kv);
    /// </code></example>
    public static IResourceBuilder<KvActorsResource> AddKvActors(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, string? dataDirectory = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.ExecutionContext.IsPublishMode)
        {
            return KvActorsContainer.Add(builder, new KvActorsResource(name), port);
        }

        var data = dataDirectory ?? Directory.CreateTempSubdirectory("kv-aspire-").FullName;
        if (dataDirectory is null)
        {
            builder.Services.AddSingleton<IHostedService>(new TemporaryData(data));
        }

        return builder.AddResource(new KvActorsResource(name))
            .WithHttpEndpoint(port, name: KvActorsResource.ClientEndpoint)
            .WithHttpEndpoint(name: KvActorsResource.PeerEndpoint)
            .WithArgs(context =>
            {
                var resource = (KvActorsResource)context.Resource;
                ReferenceExpression UrlOf(string endpoint) =>
                    ReferenceExpression.Create($"http://127.0.0.1:{resource.GetEndpoint(endpoint).Property(EndpointProperty.TargetPort)}");
                var (client, peer) = (UrlOf(KvActorsResource.ClientEndpoint), UrlOf(KvActorsResource.PeerEndpoint));
                object[] arguments =
                [
                    .. ServerProgram.Arguments(AppContext.BaseDirectory, Assembly.GetEntryAssembly()), "--name", name, "--data-dir", data,
                    "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                    "--initial-cluster", ReferenceExpression.Create($"{name}={peer}"),
                ];
                foreach (var argument in arguments)
                {
                    context.Args.Add(argument);
                }
            })
            .WithHttpHealthCheck("/health", endpointName: KvActorsResource.ClientEndpoint);
    }
}
