using System.Reflection;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Kv.Aspire.Hosting;

/// <summary>The container that takes the place of a server's process in a published application.</summary>
/// <remarks>It shares the server's name and annotations, so references to the server and its settings apply to the container.</remarks>
internal sealed class KvActorsContainer(KvActorsResource server) : ContainerResource(server.Name), IResourceWithConnectionString
{
    // These are set by build/packaging/image and image.conf.
    private const string Image = "kvactors", Program = "/usr/local/bin/kvactors", DataFolder = "/data";
    private const int ClientPort = 2379;

    public override ResourceAnnotationCollection Annotations => server.Annotations;

    public ReferenceExpression ConnectionStringExpression => server.ConnectionStringExpression;

    /// <summary>Adds the container of <paramref name="server"/> to the application, and returns a builder for the server, which is not added.</summary>
    public static IResourceBuilder<KvActorsResource> Add(IDistributedApplicationBuilder builder, KvActorsResource server, int? port)
    {
        // The image has a command but no entry point, so the application's arguments would replace the program.
        var container = new KvActorsContainer(server) { Entrypoint = Program };
        var volume = new ContainerMountAnnotation($"{server.Name}-data", DataFolder, ContainerMountType.Volume, isReadOnly: false);
        builder.AddResource(container)
            .WithImage(Image, Version())
            .WithAnnotation(volume)
            .WithHttpEndpoint(port, ClientPort, KvActorsResource.ClientEndpoint)
            .WithEndpoint(KvActorsResource.ClientEndpoint, static endpoint => endpoint.Transport = "http2")     // gRPC must pass a platform's proxy
            .WithEnvironment("ETCD_ADVERTISE_CLIENT_URLS", server.AdvertisedUrl);
        var serverBuilder = builder.CreateResourceBuilder(server);
        GeneratedPassword.AddTo(serverBuilder);
        builder.Eventing.Subscribe<BeforeStartEvent>((start, cancellationToken) =>
        {
            KubernetesStorage.Check(container, container.KeepOneVolume(volume), start.Model);
            return GeneratedPassword.RemoveIfReplacedAsync(server, builder.ExecutionContext, cancellationToken);
        });
        return serverBuilder;
    }

    /// <summary>Returns the version of this package, without the commit that the build appends.</summary>
    private static string Version()
    {
        var attribute = typeof(KvActorsContainer).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!;
        return attribute.InformationalVersion.Split('+')[0];
    }

    /// <summary>Returns the volume with the data. The default one is removed if the application has mounted its own.</summary>
    private ContainerMountAnnotation KeepOneVolume(ContainerMountAnnotation byDefault)
    {
        var own = Annotations.OfType<ContainerMountAnnotation>().LastOrDefault(mount => mount != byDefault && mount.Target.TrimEnd('/') == DataFolder);
        if (own is null)
        {
            return byDefault;
        }

        Annotations.Remove(byDefault);
        return own;
    }
}
