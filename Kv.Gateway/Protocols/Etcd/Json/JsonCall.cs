using System.Buffers;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Json;

/// <summary>Executes one request of the JSON API as a gRPC call, and converts the response to JSON as the service produces it.</summary>
/// <remarks>
/// <code>
///  client ──JSON──► JsonRequestReader ────────────────────► service
///  client ◄──JSON── JsonMessageWriter ◄── JsonTransport ◄── service        the service waits while the client does not read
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

    /// <summary>
    /// JSON size above which a unary response is sent in parts, to save memory. Stream messages are sent whole, because clients parse them one by one.
    /// </summary>
    private static readonly long _partBytes = 4 * MemoryBudget.OfProcess.ClientQueueBytes;

    /// <summary>Extra bytes in the initial buffer for the JSON overhead of a small message.</summary>
    private const int RoomForNames = 512;

    private readonly ClientMemory _memory = http.Features.GetRequiredFeature<ClientMemory>();
    private readonly Utf8JsonWriter _json = new(Stream.Null, JsonBody.Format);

    private bool IsStream => method.IsServerStreaming;

    /// <summary>Whether a header is binary gRPC metadata.</summary>
    public static bool IsBinaryMetadata(string header) =>
        header.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase) && header.EndsWith("-bin", StringComparison.OrdinalIgnoreCase);

    /// <summary>Sends an error as the response.</summary>
    public static async Task RefuseAsync(HttpContext http, Status status, bool isStream)
    {
        var response = http.Response;
        if (!response.HasStarted)
        {
            response.StatusCode = JsonError.HttpStatus(status.StatusCode);
            response.ContentType = "application/json";
            if (status.StatusCode == StatusCode.Unauthenticated)
            {
                response.Headers.WWWAuthenticate = status.Detail;
            }
        }

        if (!HttpMethods.IsHead(http.Request.Method))
        {
            var body = new ArrayBufferWriter<byte>();
            JsonError.Write(body, status, isStream);
            body.Write(isStream ? "\n"u8 : []);
            await JsonBody.SendAsync(response, body, isOnly: true, http.RequestAborted).ConfigureAwait(false);
        }
    }

    /// <summary>Makes the call.</summary>
    /// <param name="server">The server that has the method.</param>
    public async Task RunAsync(GrpcServer server)
    {
        using var requests = new JsonRequestReader(http.Request.BodyReader, method.InputType, method.IsClientStreaming, limits, _memory);
        using var transport = new JsonTransport(http, Headers(), _memory);
        using var returned = new CancellationTokenSource();
        var call = Begin(server, transport);
        var reading = call is null ? Task.CompletedTask : ReadAsync(requests, call, returned.Token);
        try
        {
            await AnswerAsync(transport).ConfigureAwait(false);
            if (transport.Status is { StatusCode: not StatusCode.OK } failed)
            {
                await RefuseAsync(http, failed, IsStream).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            return;                                            // the client has disconnected
        }
        finally
        {
            transport.Close();
            if (!transport.Ended.IsCompleted)
            {
                call?.Abort();                                 // tells the service that the client has disconnected
            }

            await transport.Ended.ConfigureAwait(false);
            await returned.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(false);
            await _json.DisposeAsync().ConfigureAwait(false);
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
        var answer = transport.Answer;
        while (true)
        {
            var read = await answer.ReadAsync(http.RequestAborted).ConfigureAwait(false);
            var rest = read.Buffer;
            while (TryTakeMessage(ref rest, out var message))
            {
                await WriteAsync(message).ConfigureAwait(false);
            }

            transport.Sent(read.Buffer.Length - rest.Length);
            answer.AdvanceTo(rest.Start, rest.End);
            if (read.IsCompleted)
            {
                return;
            }
        }
    }

    private static bool TryTakeMessage(ref ReadOnlySequence<byte> data, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (!MessagePrefix.TryRead(data, out var prefix) || data.Length - MessagePrefix.Bytes < prefix.Length)
        {
            return false;
        }

        message = data.Slice(MessagePrefix.Bytes, prefix.Length);
        data = data.Slice(message.End);
        return true;
    }

    private async Task WriteAsync(ReadOnlySequence<byte> message)
    {
        if (!http.Response.HasStarted)
        {
            http.Response.ContentType = "application/json";
            http.Response.Headers[$"{MetadataPrefix}Content-Type"] = "application/grpc";
        }

        var document = new ArrayBufferWriter<byte>((int)Math.Min(_partBytes, message.Length * 3 / 2) + RoomForNames);
        _json.Reset(document);
        if (IsStream)
        {
            _json.WriteStartObject();
            _json.WritePropertyName("result");
        }

        var isInParts = false;
        var fields = new JsonMessageWriter(_json, message, method.OutputType);
        while (fields.WriteNext())
        {
            if (!IsStream && document.WrittenCount + _json.BytesPending > _partBytes)
            {
                isInParts = true;
                await SendAsync(document, isOnly: false).ConfigureAwait(false);
            }
        }

        if (IsStream)
        {
            _json.WriteEndObject();
            await _json.FlushAsync(http.RequestAborted).ConfigureAwait(false);
            document.Write("\n"u8);
        }

        await SendAsync(document, isOnly: !IsStream && !isInParts).ConfigureAwait(false);
        _json.Reset(Stream.Null);                              // an idle stream must not keep its last message
    }

    private async Task SendAsync(ArrayBufferWriter<byte> document, bool isOnly)
    {
        await _json.FlushAsync(http.RequestAborted).ConfigureAwait(false);
        await JsonBody.SendCountedAsync(http, document.WrittenMemory, isOnly).ConfigureAwait(false);
        document.ResetWrittenCount();
    }
}
