using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Kv.Actors.Remoting;

namespace Kv.Actors.Tests.Clustering;

/// <summary>The connections of one actor system's Akka.Remote, which a test can break, refuse and delay.</summary>
/// <param name="host">The host name in the system's address.</param>
/// <param name="listeners">The systems that listen, by host name.</param>
internal sealed class SwitchedStreams(string host, ConcurrentDictionary<string, Func<Stream, CancellationToken, Task>> listeners) : IAkkaStreams
{
    private readonly ConcurrentBag<Stream> _opened = [];
    private volatile bool _refuses;
    private volatile TaskCompletionSource? _pause;
    private int _refused;

    /// <summary>The number of connections that have failed.</summary>
    public int Refused => Volatile.Read(ref _refused);

    /// <summary>Lets new connections fail.</summary>
    public void Refuse() => _refuses = true;

    /// <summary>Lets new connections wait, like those of a paused process.</summary>
    public void Pause() => _pause = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Lets new connections succeed again.</summary>
    public void Heal()
    {
        _refuses = false;
        _pause?.TrySetResult();
    }

    /// <summary>Closes the connections that this system has opened.</summary>
    public void Break()
    {
        while (_opened.TryTake(out var stream))
        {
            stream.Dispose();
        }
    }

    public Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve)
    {
        listeners[host] = serve;
        return Task.FromResult(new Uri($"http://{host}:2380"));
    }

    public async Task<Stream> ConnectAsync(string url, CancellationToken cancel)
    {
        await (_pause?.Task ?? Task.CompletedTask);
        if (_refuses || !listeners.TryGetValue(new Uri(url).Host, out var serve))
        {
            Interlocked.Increment(ref _refused);
            throw new IOException($"{url} did not answer");
        }

        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint, cancel);
        var accepted = await listener.AcceptSocketAsync(cancel);
        _ = serve(new NetworkStream(accepted, ownsSocket: true), CancellationToken.None);
        var stream = new NetworkStream(socket, ownsSocket: true);
        _opened.Add(stream);
        return stream;
    }

    public Task CloseAsync()
    {
        listeners.TryRemove(host, out _);
        Break();
        return Task.CompletedTask;
    }
}
