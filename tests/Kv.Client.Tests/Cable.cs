using Kv.Chaos.Network;

namespace Kv.Client.Tests;

/// <summary>A proxy between a client and a server that can stop all data without closing a connection.</summary>
internal sealed class Cable : IAsyncDisposable
{
    private readonly LinkTable _links = new(["client", "server"]);
    private readonly PeerProxy _proxy;

    /// <summary>Starts listening.</summary>
    public Cable(string serverUrl) => _proxy = new PeerProxy("server", 0, new Uri(serverUrl).Port, _links, static (_, _) => "client");

    /// <summary>Address for clients.</summary>
    public string Url => $"http://127.0.0.1:{_proxy.Port}";

    /// <summary>Stops the data in both directions. Returns the action that lets it pass again.</summary>
    public Action Unplug() => Hold(_links.All);

    /// <summary>Stops the data on some links. Returns the action that lets it pass again.</summary>
    public static Action Hold(IEnumerable<LinkState> links)
    {
        var holds = links.Select(static link => link.Hold()).ToList();
        return () => holds.ForEach(static hold => hold.Dispose());
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _proxy.DisposeAsync();
}
