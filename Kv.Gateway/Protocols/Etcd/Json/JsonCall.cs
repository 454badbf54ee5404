using System.Buffers;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Json;

/// <summary>Executes one request of the JSON API as a gRPC call, and converts the response to JSON as the service produces it.</summary>
/// <remarks>
/// <code>
///  client ──JSON──► JsonRequestReader ────────────────────► service
///  client ◄──JSON── JsonResponse ◄─────── JsonTransport ◄── service        the service waits while the client does not read
/// </code>
/// </remarks>
/// <param name="method">The method that it calls.</param>
/// <param name="limits">Limits of the request body.</param>
/// <param name="takesCertificate">Whether the client's certificate identifies the user.</param>
internal sealed class JsonCall(HttpContext http, MethodDescriptor method, JsonLimits limits, bool takesCertificate = false)
{
    /// <summary>etcd's text for a deadline that has passed.</summary>
    public const string TooLate = "context deadline exceeded";

    /// <summary>Prefix of headers that are passed on as gRPC metadata; it is removed.</summary>
    private const string MetadataPrefix = "Grpc-Metadata-";

    private readonly ClientMemory _memory = http.Features.GetRequiredFeature<ClientMemory>();
    private readonly JsonResponse _response = new(http, method);

    /// <summary>Whether a header is binary gRPC metadata.</summary>
    public static bool IsBinaryMetadata(string header) =>
        header.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase) && header.EndsWith("-bin", StringComparison.OrdinalIgnoreCase);

    /// <summary>Makes the call.</summary>
    /// <param name="server">The server that has the method.</param>
    public async Task RunAsync(GrpcServer server)
    {
        using var requests = new JsonRequestReader(http.Request.BodyReader, method.InputType, method.IsClientStreaming, limits, _memory)
        {
            Upload = http.Features.Get<Upload>(),
        };
        var transport = new JsonTransport(http, Headers(), _memory);
        using var returned = new CancellationTokenSource();
        var call = Begin(server, transport);
        var reading = call is null ? Task.CompletedTask : ReadAsync(requests, call, returned.Token);
        try
        {
            await AnswerAsync(transport).ConfigureAwait(false);
            await _response.EndAsync(transport.Status).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
        finally
        {
            if (!transport.Ended.IsCompleted)
            {
                call?.Abort();                                 // tells the service that the client has disconnected
            }

            transport.Close();
            await transport.Ended.ConfigureAwait(false);
            await returned.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(false);
        }
    }

    /// <summary>Begins the call; null when it was refused.</summary>
    private GrpcCall? Begin(GrpcServer server, JsonTransport transport)
    {
        var path = $"/{method.Service.FullName}/{method.Name}";
        if (server.Find(path) is not { } served)
        {
            server.Refuse(path, transport);
            return null;
        }

        server.Begin(served, transport, out var call);
        call?.Start();
        return call;
    }

    /// <summary>Passes the client's messages to the service until there are no more, or the service has returned.</summary>
    private async Task ReadAsync(JsonRequestReader requests, GrpcCall call, CancellationToken returned)
    {
        var isLast = false;
        while (!isLast)
        {
            byte[]? request;
            try
            {
                request = await requests.NextAsync(returned).ConfigureAwait(false);
            }
            catch (RpcException refusal)
            {
                call.Break(refusal);
                return;
            }
            catch (OperationCanceledException) when (returned.IsCancellationRequested)
            {
                return;
            }
            catch (Exception gone) when (gone is IOException or OperationCanceledException)
            {
                call.Abort();
                return;
            }

            isLast = request is null || !method.IsClientStreaming;
            call.Receive(new ReadOnlySequence<byte>(request ?? []), isLast);
        }
    }

    /// <summary>Creates the headers of the call: the client's metadata and the gRPC timeout.</summary>
    private IHeaderDictionary Headers()
    {
        IHeaderDictionary metadata = new HeaderDictionary();
        foreach (var (name, value) in http.Request.Headers)
        {
            if (name.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase)
                && !name.AsSpan(MetadataPrefix.Length).StartsWith("grpc-", StringComparison.OrdinalIgnoreCase))
            {
                metadata[name[MetadataPrefix.Length..].ToLowerInvariant()] = value;
            }
        }

        if (http.Request.Headers.Authorization is { Count: > 0 } token)
        {
            metadata.Authorization = token;
        }

        if (http.Request.Headers["Grpc-Timeout"] is { Count: > 0 } timeout)
        {
            metadata["grpc-timeout"] = timeout;
        }

        if (!takesCertificate)
        {
            // Marks a gateway call, for which etcd ignores the certificate's user.
            metadata["grpcgateway-accept"] = http.Request.Headers.Accept is { Count: > 0 } accept ? accept : "*/*";
        }

        return metadata;
    }

    /// <summary>Writes the service's messages until there are no more.</summary>
    private async Task AnswerAsync(JsonTransport transport)
    {
        while (await transport.WaitForMessageAsync().ConfigureAwait(false))
        {
            try
            {
                await _response.SendAsync(transport.NextMessage).ConfigureAwait(false);
                transport.RemoveMessage();
            }
            catch (IOException unreadable) when (method.IsServerStreaming && !_response.IsWithinMessage)
            {
                transport.RemoveMessage(unreadable);           // the service chooses the status for a value that cannot be read
            }
        }
    }
}
