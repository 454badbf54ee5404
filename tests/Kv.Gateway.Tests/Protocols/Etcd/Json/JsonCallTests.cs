using System.IO.Pipelines;
using System.Text;
using Kv.Gateway.Http2;
using Kv.Gateway.Json;
using Kv.Gateway.Protos.GrpcHealthV1;
using Kv.Gateway.Services;
using Kv.Gateway.Tests.Http2;
using Kv.Gateway.Tests.Services;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Kv.Gateway.Tests.Json;

/// <summary>Tests single calls of the JSON API, with a client and a memory budget that the test controls.</summary>
public sealed class JsonCallTests
{
    private const string Serving = """{"status":"SERVING"}""";

    private readonly HealthService _health = new();
    private readonly Pipe _answer = new(new PipeOptions(pauseWriterThreshold: 0));
    private readonly ResponseMemory _memory;
    private long _limit = long.MaxValue;

    public JsonCallTests() => _memory = new FakeResponseMemory(() => _limit);

    [Fact]
    public async Task An_answered_call_holds_no_memory()
    {
        Assert.Equal(200, await CallAsync("Check", "{}"));
        Assert.Equal(Serving, await NextAsync());
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public async Task Errors_and_unknown_services_return_a_status()
    {
        Assert.Equal(404, await CallAsync("Check", """{"service":"nope"}"""));
        Assert.Equal("""{"error":"unknown service","code":5,"message":"unknown service"}""", await NextAsync());
        Assert.Equal(501, await CallAsync("Check", "{}", isServed: false));
        Assert.Contains("unknown service grpc.health.v1.Health", await NextAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_holds_little_is_answered_though_others_have_used_up_the_memory()
    {
        (_limit, var others) = (1_000_000, 2_000_000);
        _memory.Hold(others);
        Assert.Equal((200, others), (await CallAsync("Check", "{}"), _memory.Held));
    }

    [Fact]
    public async Task A_call_that_has_run_gets_its_long_answer_while_memory_is_short()
    {
        _health.Set(new string('a', 300_000), serving: true);
        Assert.Equal((200, 0), (await CallAsync("List", "{}"), _memory.Held));
        _memory.Hold(_limit = 1);
        Assert.Equal((200, 1), (await CallAsync("List", "{}"), _memory.Held));
    }

    [Fact]
    public async Task A_stream_goes_on_until_its_client_leaves()
    {
        using var leaving = new CancellationTokenSource();
        var running = CallAsync("Watch", "{}", leaving: leaving.Token);
        Assert.Equal($$"""{"result":{{Serving}}}""" + "\n", await NextAsync());
        _health.Set("", serving: false);
        Assert.Equal("""{"result":{"status":"NOT_SERVING"}}""" + "\n", await NextAsync());
        await leaving.CancelAsync();
        await running.WaitAsync(ServiceHost.Patience);
        Assert.Equal(0, _memory.Held);
    }

    private async Task<string> NextAsync()
    {
        var read = await _answer.Reader.ReadAsync().AsTask().WaitAsync(ServiceHost.Patience);
        var text = Encoding.UTF8.GetString(read.Buffer);
        _answer.Reader.AdvanceTo(read.Buffer.End);
        return text;
    }

    private async Task<int> CallAsync(string method, string json, bool isServed = true, CancellationToken leaving = default)
    {
        var http = new DefaultHttpContext { RequestAborted = leaving };
        http.Request.Body = new MemoryStream(Encoding.UTF8.GetBytes(json));
        http.Features.Set(new ClientMemory(_memory, TimeProvider.System));
        http.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(_answer.Writer.AsStream(leaveOpen: true)));
        var server = ServiceHost.ServerOf(binder =>
        {
            if (isServed)
            {
                Health.BindService(binder, _health);
            }
        });
        await new JsonCall(http, HealthReflection.Descriptor.Services[0].FindMethodByName(method), new JsonLimits(1024, 100))
            .RunAsync(server).WaitAsync(ServiceHost.Patience, CancellationToken.None);
        return http.Response.StatusCode;
    }
}
