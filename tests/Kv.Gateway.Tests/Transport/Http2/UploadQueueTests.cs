using Grpc.Core;
using Kv.Gateway.Http2;
using Kv.Gateway.Tests.Services;
using Kv.Gateway.ZooKeeper;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class UploadQueueTests
{
    private const int Megabyte = 1_000_000, Limit = 16 * Megabyte;

    private static readonly Marshaller<byte[]> _bytes = Marshallers.Create(static (byte[] bytes) => bytes, static bytes => bytes);
    private static readonly Method<byte[], byte[]> _method = new(MethodType.Unary, "test.Test", "Call", _bytes, _bytes);

    private readonly FakeTimeProvider _clock = new();
    private readonly FakeResponseMemory _memory = new(static () => Limit);
    private readonly TaskCompletionSource _mayAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public void A_burst_waits_in_order_and_another_client_passes_it()
    {
        var burst = Begin(Client(), count: 7);
        Assert.Equal("++++---", States(burst));
        var other = Begin(Client(), count: 1);
        Assert.Equal("+", States(other));

        other[0].Dispose();
        burst[0].Dispose();
        Assert.Equal("+++++--", States(burst));

        burst.AsEnumerable().Reverse().ToList().ForEach(static upload => upload.Dispose());
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public void Uploads_go_on_one_at_a_time_while_responses_fill_the_memory_and_only_the_largest_client_is_refused()
    {
        _memory.Hold(Limit);
        var first = Client();

        Assert.Equal("+", States(Begin(first, count: 1)));
        Assert.Null(first.TryBeginUpload(Megabyte));
        Assert.Equal("-", States(Begin(Client(), count: 1)));
    }

    [Fact]
    public void A_client_that_does_not_send_its_upload_has_stalled_and_one_that_waits_for_it_has_not()
    {
        var silent = Client();
        var waiting = Client();
        silent.TryBeginUpload(7 * Megabyte);
        Begin(waiting, count: 5);
        _memory.Hold(Limit);
        Assert.False(silent.HasStalled() | waiting.HasStalled());

        _clock.Advance(2 * ResponseMemory.MaxStall);

        Assert.True(silent.HasStalled());
        Assert.False(waiting.HasStalled());
    }

    [Fact]
    public void A_silent_client_delays_the_others_only_for_a_moment()
    {
        var silent = Client().TryBeginUpload(7 * Megabyte)!;
        var other = Client();
        var uploads = Begin(other, count: 6);
        other.PassSlowUploads();
        Assert.Equal("------", States(uploads));

        _clock.Advance(UploadQueue.SlowAfter);
        other.PassSlowUploads();
        silent.Dispose();

        Assert.Equal("++++--", States(uploads));
    }

    [Fact]
    public async Task A_large_ZooKeeper_request_waits_and_is_charged_once_until_it_is_answered()
    {
        var earlier = Client().TryBeginUpload(Limit)!;
        var frames = new FrameMemory(Client(), _clock);
        var receiving = frames.BeginReceiveAsync(Megabyte).AsTask();
        Assert.False(receiving.IsCompleted);
        earlier.Dispose();
        Assert.True(await receiving);

        frames.Hold(Megabyte);
        frames.EndReceive();
        Assert.Equal(2 * Megabyte, _memory.Held);
        frames.Hold(-Megabyte);
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public async Task Large_calls_beyond_the_memory_wait_while_small_calls_on_their_connection_are_answered()
    {
        const int Calls = 40, Admitted = 6;
        await using var host = await StartAsync(Limit, _clock);
        var calls = Enumerable.Range(0, Calls).Select(_ => CallAsync(host, bytes: 700_000)).ToList();
        await Eventually.HoldsAsync(() => host.Memory.Uploads.Waiting == Calls - Admitted);
        await CallAsync(host, bytes: 0);
        Assert.InRange(host.Memory.Held, Limit / 4, Limit / 2);

        using var cancel = new CancellationTokenSource();
        var cancelled = CallAsync(host, bytes: 700_000, cancel.Token);
        await Eventually.HoldsAsync(() => host.Memory.Uploads.Waiting > Calls - Admitted);
        await cancel.CancelAsync();
        await Assert.ThrowsAsync<RpcException>(() => cancelled);

        _mayAnswer.SetResult();
        await Task.WhenAll(calls);
        await Eventually.HoldsAsync(() => host.Memory.Held == 0);
    }

    [Fact]
    public async Task Calls_that_fit_their_window_stay_in_the_socket_while_the_memory_is_full()
    {
        await using var host = await StartAsync(memoryBytes: 500_000, TimeProvider.System);
        var calls = Enumerable.Range(0, 200).Select(_ => CallAsync(host, bytes: 10_000)).ToList();
        await Eventually.HoldsAsync(() => host.Memory.IsFull);
        Assert.InRange(host.Memory.Held, 0, 520_000);

        _mayAnswer.SetResult();
        await Task.WhenAll(calls);
        await Eventually.HoldsAsync(() => host.Memory.Held == 0);
    }

    private static List<Upload> Begin(ClientMemory client, int count) => [.. Enumerable.Range(0, count).Select(_ => client.TryBeginUpload(Megabyte)!)];

    private static string States(List<Upload> uploads) => string.Concat(uploads.Select(static upload => upload.Admitted.IsCompleted ? '+' : '-'));

    private static async Task CallAsync(ServiceHost host, int bytes, CancellationToken cancel = default)
    {
        var options = new CallOptions(deadline: DateTime.UtcNow + ServiceHost.Patience, cancellationToken: cancel);
        var answer = await host.Channel.CreateCallInvoker().AsyncUnaryCall(_method, host: null, options, new byte[bytes]);
        Assert.Equal(bytes, BitConverter.ToInt32(answer));
    }

    private ClientMemory Client() => new(_memory, _clock);

    private Task<ServiceHost> StartAsync(long memoryBytes, TimeProvider clock) =>
        ServiceHost.StartAsync(binder => binder.AddMethod<byte[], byte[]>(_method, AnswerAsync), memoryBytes: memoryBytes, clock: clock);

    private async Task<byte[]> AnswerAsync(byte[] request, ServerCallContext context)
    {
        await (request.Length == 0 ? Task.CompletedTask : _mayAnswer.Task);
        return BitConverter.GetBytes(request.Length);
    }
}
