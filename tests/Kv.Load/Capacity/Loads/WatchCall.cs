using System.Threading.Channels;
using Etcdserverpb;
using Grpc.Core;

namespace Kv.Load.Capacity.Loads;

/// <summary>A watch stream that is always read, so that its end or a cancelled watcher is noticed.</summary>
internal sealed class WatchCall : IDisposable
{
    private readonly Channel<WatchResponse> _responses = Channel.CreateUnbounded<WatchResponse>();
    private readonly AsyncDuplexStreamingCall<WatchRequest, WatchResponse> _call;
    private readonly TimeSpan _deadline;

    public WatchCall(LoadClient client)
    {
        _call = client.Watches.Watch();
        _deadline = client.Deadline;
        Reading = ReadAsync();
    }

    /// <summary>Fails with the reason when the stream or one of its watchers ends. It never succeeds.</summary>
    public Task Reading { get; }

    /// <summary>Creates watchers, and waits until all are confirmed.</summary>
    public async Task CreateAsync(params WatchCreateRequest[] requests)
    {
        await SendAsync(requests).WaitAsync(_deadline);
        for (var i = 0; i < requests.Length; i++)
        {
            if (await NextAsync() is not { Created: true })
            {
                throw new InvalidDataException("a watcher was not confirmed");
            }
        }
    }

    public async Task<WatchResponse> NextAsync()
    {
        if (_responses.Reader.TryRead(out var response))
        {
            return response;
        }

        var next = _responses.Reader.ReadAsync().AsTask();
        await await Task.WhenAny(next, Reading).WaitAsync(_deadline);
        return await next;
    }

    public void Dispose() => _call.Dispose();

    private async Task SendAsync(WatchCreateRequest[] requests)
    {
        try
        {
            for (var i = 0; i < requests.Length; i++)
            {
                _call.RequestStream.WriteOptions = i < requests.Length - 1 ? new WriteOptions(WriteFlags.BufferHint) : WriteOptions.Default;
                await _call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = requests[i] });
            }
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidOperationException or OperationCanceledException)
        {
            await Reading;                                      // it has the server's reason
        }
    }

    private async Task ReadAsync()
    {
        await foreach (var response in _call.ResponseStream.ReadAllAsync())
        {
            if (response.Canceled)
            {
                throw new RpcException(new Status(StatusCode.Cancelled, response.CancelReason));
            }

            _responses.Writer.TryWrite(response);
        }

        throw new IOException("The server has ended a watch stream.");
    }
}
