using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>Provides the user's token as call headers. The token is requested once, and again when the server no longer accepts it.</summary>
/// <param name="authenticate">Gets a token; null when the server has authentication off.</param>
internal sealed class TokenSource(Func<CancellationToken, Task<string?>> authenticate) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private volatile Metadata? _headers;

    /// <summary>The latest headers; null if a token has to be requested first.</summary>
    public Metadata? Known => _headers;

    /// <summary>Returns the headers to send. The caller must not modify them.</summary>
    public async ValueTask<Metadata> GetAsync(CancellationToken cancellationToken)
    {
        if (_headers is { } known)
        {
            return known;
        }

        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_headers is null)                                // another call may have fetched it in the meantime
            {
                var token = await authenticate(cancellationToken).ConfigureAwait(false);
                _headers = token is null ? [] : new Metadata { { "token", token } };
            }

            return _headers;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Makes the next call request a new token, if these headers are still the latest.</summary>
    public void Reject(Metadata headers) => Interlocked.CompareExchange(ref _headers, null, headers);

    /// <inheritdoc/>
    public void Dispose() => _turn.Dispose();
}
