using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kv.Chaos.Pressure.Store;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>Calls a method of etcd's API, with gRPC or JSON.</summary>
internal sealed class EtcdShape(Crowd crowd, EtcdShape.Calls calls) : HttpShape(crowd, calls.ToString())
{
    /// <summary>The default of <c>--max-request-bytes</c>.</summary>
    private const int MaxRequestBytes = 1536 * 1024;

    /// <summary>Draws requests until they pass the server's checks of their form.</summary>
    public static EtcdShape Draw(Random random, StorePlan store, bool isJson)
    {
        var method = EtcdMethods.Draw(random, isJson);
        while (true)
        {
            var request = new MessageTemplate(random, store).Draw(method.InputType, MaxRequestBytes);
            var sample = request.Next(Call.Sample());
            var bytes = sample.CalculateSize() + 1;
            if (bytes < MaxRequestBytes && EtcdMethods.IsValid(method, sample))
            {
                var count = method.IsClientStreaming ? Math.Min(random.OneOf(1, 100, 20_000), MaxRequestBytes / bytes) : 1;
                var transport = isJson ? random.OneOf(Transport.Json, Transport.Json, Transport.ChunkedJson, Transport.Http2Json) : Transport.Grpc;
                return new EtcdShape(Crowd.Draw(random, (long)bytes * count), new Calls(method, request, count, transport));
            }
        }
    }

    protected override HttpRequestMessage CreateRequest(PressureMember member, Call call, CancellationToken cancellation)
    {
        var isGrpc = calls.Transport == Transport.Grpc;
        var isHttp2 = isGrpc || calls.Transport == Transport.Http2Json;
        using var bytes = new MemoryStream();
        for (var i = 0; i < calls.Count; i++)
        {
            var message = calls.Request.Next(call);
            bytes.Write(isGrpc ? Frame(message) : Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(message)));
        }

        var path = isGrpc ? $"/{calls.Method.Service.FullName}/{calls.Method.Name}" : EtcdMethods.JsonPathOf(calls.Method);
        var body = new Body(bytes.ToArray(), Crowd.Manner, isGrpc && calls.Method.IsClientStreaming, calls.Transport == Transport.Json, cancellation);
        body.Headers.ContentType = new MediaTypeHeaderValue(isGrpc ? "application/grpc" : "application/json");
        return new HttpRequestMessage(HttpMethod.Post, member.Server.Url + path)
        {
            Content = body,
            Version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    protected override async Task<string> ReadAsync(HttpResponseMessage response, PipeReader body, Load load, CancellationToken cancellation)
    {
        if (calls.Transport != Transport.Grpc)
        {
            await new JsonScanner(load.Evidence).ScanAsync(body, cancellation);
            return Ok;
        }

        await new ProtobufScanner(load.Evidence, calls.Method.OutputType).ScanAsync(body, cancellation);
        var status = response.Headers.Concat(response.TrailingHeaders).FirstOrDefault(static header => header.Key == "grpc-message");
        return status.Value?.First() is { Length: > 0 } error ? Uri.UnescapeDataString(error) : Ok;
    }

    private static byte[] Frame(IMessage message)
    {
        var frame = new byte[ProtobufScanner.PrefixBytes + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - ProtobufScanner.PrefixBytes);
        message.WriteTo(frame.AsSpan(ProtobufScanner.PrefixBytes));
        return frame;
    }

    /// <param name="Count">The number of requests in each call; more than one only for a stream.</param>
    internal sealed record Calls(MethodDescriptor Method, Source<IMessage> Request, int Count, Transport Transport)
    {
        public override string ToString() => $"{Transport} {Method.Name} {(Count > 1 ? $"{Count} × " : "")}{Request}";
    }

    internal enum Transport
    {
        Grpc,
        Json,
        ChunkedJson,
        Http2Json,
    }
}
