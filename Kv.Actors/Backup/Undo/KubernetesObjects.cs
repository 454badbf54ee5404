using Kv.Actors.Model;

namespace Kv.Actors.Undo;

/// <summary>Recognizes the objects of Kubernetes' API server, each of which needs a revision of its own.</summary>
/// <remarks>Its watch cache publishes a revision after the first event that has it. A watcher that resumes from there would miss the other events.</remarks>
internal static class KubernetesObjects
{
    /// <summary>The starts of an object in protobuf, encrypted, in JSON and in CBOR.</summary>
    private static readonly byte[][] _signatures = [[.. "k8s\0"u8], [.. "k8s:enc:"u8], [.. "{\"apiVersion\":"u8], [.. "{\"kind\":"u8], [0xd9, 0xd9, 0xf7]];

    /// <summary>Whether a key lies under <c>/registry/</c>, or has an object under another <c>--etcd-prefix</c>, which always starts with a slash.</summary>
    public static bool IsObject(KeyVersion version) =>
        version.Key.AsSpan().IndexOf("/registry/"u8) >= 0 || (version.Key is [(byte)'/', ..] && MayHaveSignature(version));

    private static bool MayHaveSignature(KeyVersion version)
    {
        try
        {
            var value = version.ReadValue();
            return Array.Exists(_signatures, signature => value.Span.StartsWith(signature));
        }
        catch (LostValueException)
        {
            return true;                                       // an undo can still delete the key
        }
    }
}
