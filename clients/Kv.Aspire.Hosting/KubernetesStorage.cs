using System.Reflection;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Kv.Aspire.Hosting;

/// <summary>Refuses to publish a server to Kubernetes without a persistent volume. By default, Aspire turns a volume into an <c>emptyDir</c>.</summary>
/// <remarks>It reads Aspire's Kubernetes types by reflection: some are internal, and only applications for Kubernetes have their package.</remarks>
internal static class KubernetesStorage
{
    private const string PersistentStorage = "pvc", Binding = "KubernetesPersistentVolumeBindingAnnotation";

    /// <exception cref="DistributedApplicationException">The data in <paramref name="volume"/> would not outlast the server's pod.</exception>
    public static void Check(IResource server, ContainerMountAnnotation volume, DistributedApplicationModel model)
    {
        if (server.Annotations.Any(annotation => BoundVolumeOf(annotation) is { } bound && bound.Name == volume.Source))
        {
            return;
        }

        var chosen = server.GetComputeEnvironment();
        var environments = model.Resources.OfType<IComputeEnvironmentResource>().Where(environment => chosen is null || environment == chosen);
        foreach (var environment in environments)
        {
            if (StorageOf(environment) is { } storage && !storage.Equals(PersistentStorage, StringComparison.OrdinalIgnoreCase))
            {
                throw new DistributedApplicationException(
                    $"The Kubernetes environment '{environment.Name}' would keep the data of '{server.Name}' in a volume of type {storage}, "
                    + "which is lost when the pod moves. Bind the container to a persistent volume: "
                    + $"builder.CreateResourceBuilder<ContainerResource>(\"{server.Name}\")"
                    + $".WithPersistentVolume(environment.AddPersistentVolume(\"{volume.Source}\")). "
                    + $"Or set the environment's DefaultStorageType to \"{PersistentStorage}\".");
            }
        }
    }

    private static IResource? BoundVolumeOf(IResourceAnnotation annotation) =>
        annotation.GetType().Name == Binding ? Read(annotation, "Volume") as IResource : null;

    /// <summary>Returns null for an environment other than Kubernetes. That of a cloud, such as AKS, contains a plain one.</summary>
    private static string? StorageOf(IComputeEnvironmentResource environment)
    {
        var kubernetes = Read(environment, "KubernetesEnvironment") ?? environment;
        return Read(kubernetes, "DefaultStorageType") as string;
    }

    private static object? Read(object owner, string property) =>
        owner.GetType().GetProperty(property, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)?.GetValue(owner);
}
