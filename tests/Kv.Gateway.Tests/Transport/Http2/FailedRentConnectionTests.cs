using System.Net;
using Grpc.Core;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Pools;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Fails each rent of a whole connection. A client gets its own bytes or an error, and is not left waiting.</summary>
public sealed class FailedRentConnectionTests
{
    private const string Service = "etcdserverpb.Test";

    private static readonly Marshaller<byte[]> _plain = TestMessages.InPieces;

    [Theory]
    [InlineData("Whole", 100)]
    [InlineData("Whole", 30_000)]
    [InlineData("Whole", 200_000)]
    [InlineData("Deferred", 200_000)]
    public Task A_unary_call(string name, int bytes) => FailEachRentAsync(async host =>
    {
        var request = TestMessages.Bytes(bytes);
        var method = new Method<byte[], byte[]>(MethodType.Unary, Service, name, _plain, _plain);
        using var call = host.Channel.CreateCallInvoker().AsyncUnaryCall(method, null, default, request);
        AssertSame(request, await call.ResponseAsync);
    });

    [Fact]
    public Task A_stream() => FailEachRentAsync(static async host =>
    {
        var method = new Method<byte[], byte[]>(MethodType.DuplexStreaming, Service, "Stream", _plain, _plain);
        using var call = host.Channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, default);
        foreach (var request in (byte[][])[TestMessages.Bytes(100), TestMessages.Bytes(100_000)])
        {
            await call.RequestStream.WriteAsync(request);
            Assert.True(await call.ResponseStream.MoveNext());
            AssertSame(request, call.ResponseStream.Current);
        }
    });

    [Fact]
    public Task A_request_that_is_no_call() => FailEachRentAsync(static async host =>
    {
        var request = TestMessages.Bytes(100_000);
        var response = await host.PostAsync("/echo", request, contentType: "application/octet-stream");
        Assert.Equal((int)HttpStatusCode.OK, response.Http);
        AssertSame(request, response.Body);
    });

    private static async Task FailEachRentAsync(Func<ServiceHost, Task> use)
    {
        for (var rent = 1; ; rent++)
        {
            var check = new PoolCheck(rent);
            await using (var host = await ServiceHost.StartAsync(Bind, pages: EchoAsync, onConnection: check.Enter))
            {
                var failure = await Record.ExceptionAsync(() => use(host).WaitAsync(ServiceHost.Patience));
                var isError = failure is RpcException or HttpRequestException or IOException;
                Assert.True(failure is null || (isError && check.HasFailed), $"rent {rent}: {failure}");
            }

            Assert.DoesNotContain(check.Faults, static fault => !fault.IsLeak);
            if (!check.HasFailed)
            {
                Assert.True(rent > 1);
                await Eventually.HoldsAsync(() => check.Faults.Count == 0, () => string.Join('\n', check.Faults));
                return;
            }
        }
    }

    private static void Bind(ServiceBinderBase binder)
    {
        binder.AddMethod(new Method<byte[], byte[]>(MethodType.Unary, Service, "Whole", _plain, _plain), static (request, _) => Task.FromResult(request));
        binder.AddMethod(
            new Method<byte[], byte[]>(MethodType.Unary, Service, "Deferred", _plain, TestMessages.Deferred), static (request, _) => Task.FromResult(request));
        binder.AddMethod(new Method<byte[], byte[]>(MethodType.DuplexStreaming, Service, "Stream", _plain, _plain), static async (requests, responses, call) =>
        {
            while (await requests.MoveNext(call.CancellationToken))
            {
                await responses.WriteAsync(requests.Current, call.CancellationToken);
            }
        });
    }

    private static async Task EchoAsync(HttpContext http)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        await http.Response.Body.WriteAsync(body.ToArray());
    }

    private static void AssertSame(byte[] expected, byte[] actual) => Assert.True(expected.AsSpan().SequenceEqual(actual), "The response has other bytes.");
}
