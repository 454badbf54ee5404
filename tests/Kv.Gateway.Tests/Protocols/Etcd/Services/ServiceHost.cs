using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Http2;
using Kv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Gateway.Tests.Services;

/// <summary>A gRPC server with the services a test binds, on a free loopback port.</summary>
public sealed class ServiceHost : IAsyncDisposable
{
    /// <summary>Long enough for anything that works; a test that waits this long has failed.</summary>
    public static readonly TimeSpan Patience = PatientTestKit.Patience;

    private readonly WebApplication _app;
    private readonly HttpClient _http;

    private ServiceHost(WebApplication app, ResponseMemory memory)
    {
        (_app, Memory) = (app, memory);
        var address = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();
        Channel = SingleConnection.To(address);
        _http = new HttpClient { BaseAddress = new Uri(address), Timeout = Patience };
    }

    public GrpcChannel Channel { get; }

    /// <summary>HOST:PORT.</summary>
    public string Endpoint => _http.BaseAddress!.Authority;

    /// <summary>Counts the memory that clients hold.</summary>
    internal ResponseMemory Memory { get; }

    /// <param name="bind">Binds the services.</param>
    /// <param name="maxReceiveBytes">Maximum message size.</param>
    /// <param name="pages">Handles requests that are not gRPC calls.</param>
    /// <param name="memoryBytes">Memory limit for all clients together.</param>
    /// <param name="maxStreams">Requests that a connection may have open.</param>
    /// <param name="onConnection">Runs before each HTTP/2 connection is served.</param>
    public static async Task<ServiceHost> StartAsync(
        Action<ServiceBinderBase> bind, int maxReceiveBytes = 1024 * 1024, RequestDelegate? pages = null,
        long memoryBytes = long.MaxValue, uint maxStreams = uint.MaxValue, TimeProvider? clock = null, Action? onConnection = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        Http2Dispatcher? gateway = null;
        var memory = new FakeResponseMemory(() => memoryBytes);
        var limits = new Http2ConnectionLimits(maxStreams, TimeSpan.Zero, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, memory);
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Use(next => ProtocolSniffer.Use(next, ServeAsync, TimeProvider.System))));
        var app = builder.Build();
        gateway = new Http2Dispatcher(ServerOf(bind, maxReceiveBytes), NullLogger.Instance) { Pipeline = pages ?? TextResponses.NotFound };
        await app.StartAsync();
        return new ServiceHost(app, memory);

        Task ServeAsync(ConnectionContext connection)
        {
            onConnection?.Invoke();
            return new Http2Connection(connection, gateway!, limits, clock ?? TimeProvider.System).RunAsync();
        }
    }

    /// <summary>Binds the methods of services to a stub member.</summary>
    internal static GrpcServer ServerOf(
        Action<ServiceBinderBase> bind, int maxReceiveBytes = 1024, TimeSpan? slowCall = null,
        NodeStatus? status = null, TimeProvider? clock = null, ILogger? log = null)
    {
        status ??= new NodeStatus(new NodeId(1), new ClusterId(1));
        clock ??= TimeProvider.System;
        var metrics = new GrpcMetrics(new NodeMetrics(new MetricsRegistry()), extensive: false, static () => []);
        var names = new ServiceNames();
        bind(names);
        var monitor = new CallMonitor(metrics, slowCall ?? TimeSpan.FromDays(1), () => status, clock, log ?? NullLogger.Instance);
        var setup = new GrpcServerSetup(maxReceiveBytes, CallMonitor.BehindText, clock, monitor) { UrgentMethods = CallMonitor.UrgentMethods };
        return new GrpcServer(names.Found.ToDictionary(static name => name, _ => bind), setup);
    }

    /// <summary>Posts <paramref name="body"/> as it is; gives the HTTP code, grpc-status, grpc-message and the body.</summary>
    public async Task<(int Http, string? Status, string? Message, byte[] Body)> PostAsync(string path, byte[] body, string contentType = "application/grpc")
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(body),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(contentType);
        using var response = await _http.SendAsync(request);
        var bytes = await response.Content.ReadAsByteArrayAsync();
        return ((int)response.StatusCode, Find(response, "grpc-status"), Find(response, "grpc-message"), bytes);
    }

    /// <summary>A frame around <paramref name="payload"/>.</summary>
    public static byte[] Frame(byte[] payload)
    {
        var frame = new byte[5 + payload.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), payload.Length);
        payload.CopyTo(frame, 5);
        return frame;
    }

    public async ValueTask DisposeAsync()
    {
        Channel.Dispose();
        _http.Dispose();
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        await _app.StopAsync(stop.Token);
        await _app.DisposeAsync();
    }

    private static string? Find(HttpResponseMessage response, string name)
        => response.TrailingHeaders.TryGetValues(name, out var values) || response.Headers.TryGetValues(name, out values) ? string.Join(',', values) : null;
}
