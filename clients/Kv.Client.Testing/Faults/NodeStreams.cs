using Kv.Actors.Remoting;

namespace Kv.Client.Testing.Faults;

/// <summary>Puts a node's Akka.Remote connections on the links of the <see cref="TestNetwork"/>.</summary>
/// <param name="real">The node's own streams, over loopback sockets.</param>
/// <param name="network">Decides which data passes.</param>
/// <param name="node">The node's index.</param>
internal sealed class NodeStreams(IAkkaStreams real, TestNetwork network, int node) : IAkkaStreams
{
    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    public async Task<Uri> ListenAsync(Func<Stream, CancellationToken, Task> serve)
    {
        var address = await real.ListenAsync(serve).ConfigureAwait(false);
        network.Listens(node, address.Port);
        return address;
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(string url, CancellationToken cancel)
    {
        var other = network.NodeAt(new Uri(url).Port) ?? throw new IOException($"{url} is not a node of this test cluster");
        try
        {
            await network.UnblockedAsync(node, other, cancel).WaitAsync(_connectTimeout, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new IOException($"{url} did not answer within {_connectTimeout.TotalSeconds:0} s");
        }

        // A killed node has closed its port, so the refusal comes from the operating system.
        var stream = await real.ConnectAsync(url, cancel).ConfigureAwait(false);
        var link = new LinkStream(stream, network, node, other);
        return stream is ChecksummedStream checksummed ? checksummed.Mark(link) : link;
    }

    /// <inheritdoc/>
    public Task CloseAsync() => real.CloseAsync();
}
