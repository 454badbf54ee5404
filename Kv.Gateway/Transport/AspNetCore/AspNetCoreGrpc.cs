using System.Collections.Frozen;
using System.Diagnostics;
using System.Globalization;
using System.IO.Compression;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Compression;
using Kv.Actors.Model;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Kestrel;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.AspNetCore;

/// <summary>Serves the gRPC methods with the Grpc.AspNetCore package on any ASP.NET Core server, instead of <see cref="Http2Connection"/>.</summary>
/// <remarks>
/// The package handles frames, messages, deadlines and statuses. <see cref="GrpcServer"/> still provides metrics, the slow-call log and the checks
/// of the member's state. The package gets its own service container, so that an application's gRPC settings do not affect these services.
/// </remarks>
/// <param name="server">Provides the methods.</param>
/// <param name="services">One binding action for each service.</param>
/// <param name="maxReceiveBytes">The size limit of a request message.</param>
/// <param name="logs">Receives the package's log lines.</param>
internal sealed class AspNetCoreGrpc(GrpcServer server, IEnumerable<Action<ServiceBinderBase>> services, int maxReceiveBytes, ILoggerFactory logs)
    : IAsyncDisposable
{
    private const int MaxDiscardedBytes = 128 * 1024;

    private readonly Lazy<(ServiceProvider Services, FrozenDictionary<string, RequestDelegate> Methods)> _package = new(() =>
        Build(server, services, maxReceiveBytes, logs));

    /// <summary>Returns middleware that serves gRPC calls.</summary>
    /// <param name="next">Serves all other requests.</param>
    /// <param name="memory">Counts the responses that clients have not read.</param>
    public RequestDelegate Use(RequestDelegate next, ResponseMemory memory) => http =>
    {
        ClientMemory.AddTo(http.Features, memory, TimeProvider.System);
        return HttpProtocol.IsHttp2(http.Request.Protocol) && GrpcText.IsGrpcType(http.Request.ContentType)
            && ListenerRoleMiddleware.RoleOf(http.Features) is ListenerRole.All or ListenerRole.Grpc
            ? ServeAsync(http)
            : next(http);
    };

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _package.IsValueCreated ? _package.Value.Services.DisposeAsync() : ValueTask.CompletedTask;

    private static (ServiceProvider Services, FrozenDictionary<string, RequestDelegate> Methods) Build(
        GrpcServer server, IEnumerable<Action<ServiceBinderBase>> bindings, int maxReceiveBytes, ILoggerFactory logs)
    {
        var services = new ServiceCollection();
        services.AddSingleton(logs).AddLogging();
        services.AddSingleton<IGrpcServiceActivator<AllServices>, AllServices>();
        services.AddSingleton<IServiceMethodProvider<AllServices>>(new MethodProvider(server, bindings));
        services.AddGrpc(grpc =>
        {
            grpc.CompressionProviders = [new LimitedCompression(new GzipCompressionProvider(CompressionLevel.Fastest), maxReceiveBytes)];
            grpc.MaxReceiveMessageSize = maxReceiveBytes;
            grpc.MaxSendMessageSize = null;
            grpc.IgnoreUnknownServices = true;                 // GrpcServer refuses them
        });
        var provider = services.BuildServiceProvider();
        var routes = new Routes(provider);
        routes.MapGrpcService<AllServices>();
        var methods = routes.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>()
            .Where(static endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>() is not null)
            .ToFrozenDictionary(
                static endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()!.Method.FullName,
                static endpoint => endpoint.RequestDelegate!, StringComparer.Ordinal);
        return (provider, methods);
    }

    private async Task ServeAsync(HttpContext http)
    {
        var path = http.Request.Path.Value ?? "";
        var memory = http.Features.GetRequiredFeature<ClientMemory>();
        var client = new HttpCallClient(http, http.Request.Headers) { InputDelay = http.Features.Get<InputDelay>()?.Value ?? TimeSpan.Zero };
        if (server.Find(path) is not { } method)
        {
            Refuse(http, server.Refusal(path, client));
            return;
        }

        if (server.Refusal(method, client) is { } refusal)
        {
            if (refusal.Equals(ErrorMap.Status(KvError.RequestTooManyRequests)))
            {
                await DiscardRequestAsync(http).ConfigureAwait(false);
            }

            Refuse(http, refusal);
            return;
        }

        var trace = method.Observer.Begun(client);
        var started = Stopwatch.GetTimestamp();
        var times = new CallTimes(TimeLimitOf(client, started));
        var sender = new MessageSender(http, memory);
        http.Features.Set(times);
        http.Features.Set(sender);
        try
        {
            await _package.Value.Methods[path](http).ConfigureAwait(false);
        }
        finally
        {
            method.Observer.Ended(new CallEnd(CodeOf(http), started, times.Requested, trace, client) { Text = TextOf(http) });
            await sender.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Reads a small request to its end. Otherwise Kestrel would reset the stream, and keep it for five seconds instead of reusing it.</summary>
    private static async ValueTask DiscardRequestAsync(HttpContext http)
    {
        var body = http.Request.BodyReader;
        try
        {
            var isComplete = false;
            for (var bytes = 0L; !isComplete && bytes <= MaxDiscardedBytes;)
            {
                var read = await body.ReadAsync().ConfigureAwait(false);
                bytes += read.Buffer.Length;
                isComplete = read.IsCompleted;
                body.AdvanceTo(read.Buffer.End);
            }
        }
        catch (Exception gone) when (gone is IOException or OperationCanceledException)
        {
            http.Abort();
        }
    }

    private static TimeLimit? TimeLimitOf(HttpCallClient client, long started) =>
        GrpcTimeout.Find(client.Header(GrpcTimeout.Header)) is { } timeout ? new TimeLimit(started, timeout, client.InputDelay) : null;

    private static void Refuse(HttpContext http, Status refusal)
    {
        http.Response.ContentType = GrpcHeaders.ContentType;
        var headers = http.Features.Get<IHttpResponseTrailersFeature>()?.Trailers ?? http.Response.Headers;
        headers.GrpcStatus = ((int)refusal.StatusCode).ToString(CultureInfo.InvariantCulture);
        headers.GrpcMessage = GrpcText.Encode(refusal.Detail);
    }

    /// <summary>Reads the status that was sent: from the trailers, or from the headers of a trailers-only response.</summary>
    private static StatusCode CodeOf(HttpContext http)
    {
        var trailers = http.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;
        var text = trailers?.GrpcStatus is [{ } trailer] ? trailer : http.Response.Headers.GrpcStatus.ToString();
        return http.RequestAborted.IsCancellationRequested ? StatusCode.Cancelled
            : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var code) ? (StatusCode)code
            : StatusCode.Unknown;
    }

    private static string? TextOf(HttpContext http)
    {
        var trailers = http.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;
        var text = trailers?.GrpcMessage is [{ } trailer] ? trailer : http.Response.Headers.GrpcMessage.ToString();
        return text.Length == 0 ? null : Uri.UnescapeDataString(text);
    }

    /// <summary>Collects the endpoints that the package maps.</summary>
    private sealed class Routes(IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(services);
    }
}
