using System.Text.Json;
using System.Threading.Channels;
using Kv.Actors.Extensions;
using Kv.Simulation.Extensions;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

public sealed class WebhookTests : KvExtensionTest
{
    private static readonly string _url = $"http://127.0.0.1:{FreePorts.Next()}/";

    private readonly Channel<string> _received = Channel.CreateUnbounded<string>();
    private volatile int _refusals = 2;

    public WebhookTests()
        : base($"kv.extensions = [\"Kv.Extensions.Examples.Webhook, Kv.Extensions.Examples\"], webhook.url = \"{_url}\"")
    {
    }

    [Fact]
    public async Task Changes_arrive_in_order_though_the_receiver_fails_at_first()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls(_url);
        await using var receiver = builder.Build();
        receiver.Run(ReceiveAsync);
        await receiver.StartAsync();

        var kv = await StartNodeAsync();
        var put = await kv.CommitAsync(new KvTxn().Put("orders/1", "tea"));
        var delete = await kv.CommitAsync(new KvTxn().Delete("orders/1"));
        Assert.Equal(new Webhook.Order("orders/1", "tea", put.Revision), await NextAsync());

        // Virtual time stands still until the position is stored. Otherwise that write could time out, and the order would be posted again.
        await UntilAsync(() => kv.State.Get("kv-consumers/webhook/position")?.Version > 1);
        Assert.Equal(new Webhook.Order("orders/1", null, delete.Revision), await NextAsync());
        Assert.Equal(0, _refusals);
    }

    /// <summary>Advances virtual time through the extension's pauses until a request arrives.</summary>
    private async Task<Webhook.Order?> NextAsync()
    {
        var next = _received.Reader.ReadAsync().AsTask();
        for (var patience = DateTime.UtcNow + PatientTestKit.Patience; !next.IsCompleted && DateTime.UtcNow < patience;)
        {
            Advance(TimeSpan.FromMilliseconds(100));
            await Task.WhenAny(next, Task.Delay(5));
        }

        return JsonSerializer.Deserialize<Webhook.Order>(await next.WaitAsync(TimeSpan.Zero), JsonSerializerOptions.Web);
    }

    private async Task ReceiveAsync(HttpContext call)
    {
        using var body = new StreamReader(call.Request.Body);
        var text = await body.ReadToEndAsync();
        if (_refusals > 0)
        {
            _refusals--;
            call.Response.StatusCode = 503;
        }
        else
        {
            _received.Writer.TryWrite(text);
        }
    }
}
