using Kv.Load.Http2;

namespace Kv.Load.Workloads;

/// <summary>A single awaited call, for the occasional requests of a workload, not for those that it measures.</summary>
internal sealed class UnaryCall(bool checksValues) : ICallHandler
{
    private readonly TaskCompletionSource<byte[]?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private byte[] _message = [];

    /// <inheritdoc/>
    public bool ChecksValues => checksValues;

    /// <summary>Calls <paramref name="path"/> and returns the response message, or null when the call failed.</summary>
    /// <exception cref="IOException">The connection broke.</exception>
    /// <exception cref="TimeoutException">No answer within a minute.</exception>
    public static async Task<byte[]?> TryAsync(GrpcConnection connection, string path, byte[] request, bool checksValues = true)
    {
        var call = new UnaryCall(checksValues);
        connection.Start(path, request, call);
        await connection.FlushAsync();
        if (await Task.WhenAny(call._done.Task, connection.Ended).WaitAsync(TimeSpan.FromMinutes(1)) == connection.Ended)
        {
            throw new IOException($"The connection broke under {path}.", await connection.Ended);
        }

        return await call._done.Task;
    }

    /// <summary>Calls <paramref name="path"/> and returns the response message.</summary>
    /// <exception cref="IOException">The call failed, or the connection broke.</exception>
    /// <exception cref="TimeoutException">No answer within a minute.</exception>
    public static async Task<byte[]> CallAsync(GrpcConnection connection, string path, byte[] request, bool checksValues = true) =>
        await TryAsync(connection, path, request, checksValues) ?? throw new IOException($"{path} failed.");

    /// <inheritdoc/>
    public void OnMessage(GrpcConnection connection, int stream, ReadOnlySpan<byte> message) => _message = message.ToArray();

    /// <inheritdoc/>
    public void OnEnd(GrpcConnection connection, int stream, bool failed) => _done.TrySetResult(failed ? null : _message);
}
