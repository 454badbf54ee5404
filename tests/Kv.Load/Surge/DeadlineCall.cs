using Kv.Load.Http2;

namespace Kv.Load.Surge;

/// <summary>A call that is cancelled after its connection's <see cref="GrpcConnection.Timeout"/>, as Go's client does.</summary>
internal sealed class DeadlineCall : ICallHandler
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private byte[]? _start;
    private bool _hasFailed;

    /// <summary>Returns the first bytes of the response; null if the call was refused or not answered in time.</summary>
    public static async Task<byte[]?> TryAsync(GrpcConnection connection, string path, byte[] request)
    {
        var call = new DeadlineCall();
        var stream = connection.Start(path, request, call);
        _ = connection.FlushAsync().AsTask();                  // not awaited: the deadline also runs while the server does not read
        await call._ended.Task.WaitAsync(connection.Timeout!.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call._ended.Task.IsCompleted)
        {
            return call._hasFailed ? null : call._start;
        }

        connection.Cancel(stream);
        _ = connection.FlushAsync().AsTask();
        return null;
    }

    /// <inheritdoc/>
    public void OnMessage(GrpcConnection connection, int stream, ReadOnlySpan<byte> message) => _start = message[..Math.Min(message.Length, 128)].ToArray();

    /// <inheritdoc/>
    public void OnEnd(GrpcConnection connection, int stream, bool failed)
    {
        _hasFailed = failed;
        _ended.TrySetResult();
    }
}
