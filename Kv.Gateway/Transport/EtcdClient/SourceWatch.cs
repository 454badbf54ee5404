using System.Threading.Channels;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.EtcdClient;

/// <summary>A watch of all keys of another cluster, read ahead while earlier events are replicated.</summary>
internal sealed class SourceWatch : IAsyncDisposable
{
    private const int ResponsesAhead = 256;

    private readonly AsyncDuplexStreamingCall<WatchRequest, WatchResponse> _call;
    private readonly Channel<WatchResponse> _responses = Channel.CreateBounded<WatchResponse>(ResponsesAhead);
    private readonly Task _reading;

    /// <param name="call">A watch stream without watchers.</param>
    /// <param name="revision">The first revision wanted.</param>
    public SourceWatch(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, long revision)
    {
        _call = call;
        _reading = ReadAsync(revision);
    }

    /// <summary>The received events, in order.</summary>
    public RevisionQueue Events { get; } = new();

    /// <summary>Whether the source has compacted the next revision, which ends the watch.</summary>
    public bool IsCompacted { get; private set; }

    /// <summary>Moves received events to <see cref="Events"/>, and waits if there are none.</summary>
    /// <returns>False when nothing came in time.</returns>
    /// <exception cref="RpcException">The connection is lost.</exception>
    /// <exception cref="IOException">The other cluster ended the watch.</exception>
    public async Task<bool> ReceiveAsync(TimeSpan timeout, TimeProvider clock, CancellationToken stop)
    {
        if (!Events.IsEmpty || IsCompacted)
        {
            TakeAll();
            return true;
        }

        using var late = new CancellationTokenSource(timeout, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stop);
        try
        {
            if (!await _responses.Reader.WaitToReadAsync(either.Token).ConfigureAwait(false))
            {
                throw new IOException("the watch has ended");
            }
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return false;
        }

        TakeAll();
        return !Events.IsEmpty || IsCompacted;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _call.Dispose();
        await _reading.ConfigureAwait(false);
    }

    private void TakeAll()
    {
        while (_responses.Reader.TryRead(out var response))
        {
            Events.Add(response.Events);
            IsCompacted |= response.CompactRevision > 0;
            if (response.Canceled && response.CompactRevision == 0)
            {
                throw new IOException($"the watch was cancelled: {response.CancelReason}");
            }
        }
    }

    private async Task ReadAsync(long revision)
    {
        try
        {
            var all = new WatchCreateRequest { Key = EtcdSource.FirstKey, RangeEnd = EtcdSource.FirstKey, StartRevision = revision };
            await _call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = all }).ConfigureAwait(false);
            while (await _call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false))
            {
                await _responses.Writer.WriteAsync(_call.ResponseStream.Current).ConfigureAwait(false);
            }

            _responses.Writer.Complete();
        }
        catch (Exception lost) when (lost is RpcException or InvalidOperationException or IOException)
        {
            _responses.Writer.Complete(lost);                  // rethrown to the reader
        }
    }
}
