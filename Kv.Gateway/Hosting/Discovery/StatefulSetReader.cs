using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Hosting.Discovery;

/// <summary>
/// Reads a StatefulSet's pods from the Kubernetes API server. It uses this pod's service account, which only needs permission to get that object.
/// </summary>
/// <remarks>
/// The token and the CA certificate rotate while the pod runs, so each call rereads them and opens a new connection. Calls are rare: the leader polls every ten
/// seconds, and a member reads once when it is told to stop.
/// </remarks>
/// <param name="folder">Files of the service account: <c>token</c>, <c>ca.crt</c>, <c>namespace</c>.</param>
/// <param name="variable">Returns an environment variable.</param>
internal sealed class StatefulSetReader(string folder, Func<string, string?> variable)
{
    /// <summary>The reader of the pod that this process runs in.</summary>
    public static StatefulSetReader OfPod { get; } = new("/var/run/secrets/kubernetes.io/serviceaccount", Environment.GetEnvironmentVariable);

    /// <summary>Reads the StatefulSet.</summary>
    /// <param name="name">Name of the StatefulSet, which is in the pod's namespace.</param>
    /// <exception cref="IOException">The StatefulSet cannot be read; the message says why.</exception>
    public async Task<WantedMembers> ReadAsync(string name, CancellationToken cancel)
    {
        var (host, port) = (variable("KUBERNETES_SERVICE_HOST"), variable("KUBERNETES_SERVICE_PORT"));
        if (string.IsNullOrEmpty(host) || string.IsNullOrEmpty(port))
        {
            throw new IOException("this process does not run in a Kubernetes pod (KUBERNETES_SERVICE_HOST is not set)");
        }

        try
        {
            var authorities = CertificateFile.Read(await File.ReadAllBytesAsync(Path.Combine(folder, "ca.crt"), cancel).ConfigureAwait(false));
            var tls = new SslClientAuthenticationOptions();
            ServerCertificate.Require(tls, host, new CertificateChains(authorities));
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = tls });
            var space = await File.ReadAllTextAsync(Path.Combine(folder, "namespace"), cancel).ConfigureAwait(false);
            var url = new UriBuilder(Uri.UriSchemeHttps, host) { Path = $"/apis/apps/v1/namespaces/{space.Trim()}/statefulsets/{name}" }.Uri;
            using var request = new HttpRequestMessage(
                HttpMethod.Get,
                new UriBuilder(url) { Port = int.TryParse(port, out var number) ? number : throw new IOException($"KUBERNETES_SERVICE_PORT is {port}") }.Uri);
            request.Headers.Authorization = new AuthenticationHeaderValue(
                "Bearer", (await File.ReadAllTextAsync(Path.Combine(folder, "token"), cancel).ConfigureAwait(false)).Trim());
            using var response = await http.SendAsync(request, cancel).ConfigureAwait(false);
            return response.IsSuccessStatusCode
                ? Parse(name, await response.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false))
                : throw new IOException($"Kubernetes answers {(int)response.StatusCode} {response.ReasonPhrase} to this pod's service account");
        }
        catch (CryptographicException wrong)
        {
            throw new IOException($"cannot read the CA certificates in {Path.Combine(folder, "ca.crt")}: {wrong.Message}", wrong);
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or UnauthorizedAccessException or JsonException)
        {
            throw new IOException(failure.GetBaseException().Message, failure);
        }
    }

    /// <summary>Finds the pods in a StatefulSet's JSON.</summary>
    /// <exception cref="JsonException">The JSON is not a StatefulSet.</exception>
    public static WantedMembers Parse(string name, ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        if (document.RootElement.ValueKind != JsonValueKind.Object || !document.RootElement.TryGetProperty("spec", out var spec)
            || spec.ValueKind != JsonValueKind.Object)
        {
            throw new JsonException("the API server's response is not a StatefulSet");
        }

        var first = spec.TryGetProperty("ordinals", out var ordinals) && ordinals.ValueKind == JsonValueKind.Object
            && ordinals.TryGetProperty("start", out var start) ? NumberOf(start) : 0;
        var pods = document.RootElement.TryGetProperty("status", out var status) && status.ValueKind == JsonValueKind.Object
            && status.TryGetProperty("replicas", out var existing) ? NumberOf(existing) : 0;
        // Kubernetes fills in the default when a manifest omits replicas. Members are removed based on this number, so it is never guessed.
        var count = spec.TryGetProperty("replicas", out var replicas)
            ? NumberOf(replicas)
            : throw new JsonException("the API server's response has no replica count");
        return new WantedMembers(count) { Prefix = $"{name}-", First = first, Pods = pods };
    }

    private static int NumberOf(JsonElement element) =>
        element.ValueKind == JsonValueKind.Number && element.TryGetInt32(out var number) && number >= 0
            ? number
            : throw new JsonException($"the API server's response has an invalid pod count: {element}");
}
