using System.Net.Sockets;
using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Nodes;

/// <summary>A connection that moves to the next member when its member fails. Thread-safe.</summary>
internal sealed class MemberLink : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly Target _server;
    private readonly HashSet<ICallHandler> _open = [];
    private GrpcConnection _connection;
    private volatile bool _isDisposed;

    private MemberLink(Target server, GrpcConnection connection)
    {
        _server = server;
        _connection = connection;
    }

    /// <summary>Describes a wrong response, after which the link answers no calls; null if there was none.</summary>
    public string? Fault => _connection.Ended.Exception?.InnerException?.Message;

    /// <summary>Waits before a failed call is repeated.</summary>
    public static Task PauseAsync() => Task.Delay(RetryPause);

    public static async Task<MemberLink> OpenAsync(Target server, int member)
    {
        var link = new MemberLink(server, await ConnectAsync(server, member));
        _ = link.FollowAsync(member);
        return link;
    }

    /// <summary>Starts a call, which is sent by <see cref="FlushAsync"/> or after the response that is being handled.</summary>
    /// <param name="read">Reads each message, on the connection's read loop, where the caller also continues.</param>
    /// <returns>The result for the last message; null if the call has failed.</returns>
    public Task<T?> Start<T>(string path, ReadOnlySpan<byte> request, Func<ReadOnlySpan<byte>, T> read, bool isStream = false)
        where T : struct
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var call = new Call<T>(this, read);
        lock (_open)
        {
            _open.Add(call);
            _connection.Start(path, request, call, end: !isStream);
        }

        return call.Task;
    }

    /// <inheritdoc cref="Start"/>
    /// <summary>Makes a call at once.</summary>
    public async Task<T?> CallAsync<T>(string path, byte[] request, Func<ReadOnlySpan<byte>, T> read, bool isStream = false)
        where T : struct
    {
        var call = Start(path, request, read, isStream);
        await FlushAsync();
        return await call;
    }

    public async Task FlushAsync()
    {
        var connection = _connection;
        try
        {
            await connection.FlushAsync();
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            connection.Dispose();                              // its read loop ends, which fails the calls
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        _connection.Dispose();
    }

    private static async Task<GrpcConnection> ConnectAsync(Target server, int first)
    {
        var members = server.Clients;
        for (var member = first; ; member++)
        {
            try
            {
                return await GrpcConnection.ConnectAsync(members[member % members.Count], server.Access);
            }
            catch (Exception failure) when (failure is SocketException or IOException && member < first + members.Count)
            {
                continue;                                      // that member is down
            }
        }
    }

    private async Task FollowAsync(int member)
    {
        while (!_isDisposed)
        {
            var ended = _connection;
            await ended.Ended;
            ended.Dispose();
            var next = _isDisposed ? ended : await ConnectAsync(_server, ++member);
            ICallHandler[] lost;
            lock (_open)
            {
                lost = [.. _open];
                _connection = next;
            }

            Array.ForEach(lost, call => call.OnEnd(ended, 0, failed: true));
        }
    }

    private sealed class Call<T>(MemberLink link, Func<ReadOnlySpan<byte>, T> read) : TaskCompletionSource<T?>, ICallHandler
        where T : struct
    {
        private T? _result;

        public void OnMessage(GrpcConnection connection, int stream, ReadOnlySpan<byte> message) => _result = read(message);

        public void OnEnd(GrpcConnection connection, int stream, bool failed)
        {
            lock (link._open)
            {
                link._open.Remove(this);
            }

            TrySetResult(failed ? null : _result);
        }
    }
}
