namespace Kv.Actors.Remoting;

/// <summary>
/// Streams of Akka.Remote over a member's peer URL. The actor system may start before the member does: its streams wait for <see cref="Attach"/>.
/// </summary>
/// <param name="address">The member's peer URL.</param>
internal sealed class MemberAkkaStreams(Uri address) : IAkkaStreams
{
    private readonly TaskCompletionSource<PeerTransport> _transport = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private Func<Stream, CancellationToken, Task>? _serve;

    /// <summary>Connects it to the member's network.</summary>
    public MemberAkkaStreams Attach(PeerTransport transport)
    {
        lock (_gate)
        {
            _transport.TrySetResult(transport);
            transport.ServeAkka(_serve);
        }

        return this;
    }

    /// <inheritdoc/>
    public Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve)
    {
        Serve(serve);
        return Task.FromResult(address);
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(string url, CancellationToken cancel)
    {
        var transport = await _transport.Task.WaitAsync(cancel).ConfigureAwait(false);
        return await transport.ConnectAsync(url, PeerStreamKind.Akka, default, cancel).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public Task CloseAsync()
    {
        Serve(null);
        return Task.CompletedTask;                             // open streams end with the system that reads them
    }

    private void Serve(Func<Stream, CancellationToken, Task>? serve)
    {
        lock (_gate)
        {
            _serve = serve;
            if (_transport.Task.IsCompletedSuccessfully)
            {
                _transport.Task.Result.ServeAkka(serve);
            }
        }
    }
}
