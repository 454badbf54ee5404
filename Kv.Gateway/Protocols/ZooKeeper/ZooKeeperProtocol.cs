using System.Security.Cryptography;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Gateway.Config;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Kv.Gateway.ZooKeeper.Words;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Serves ZooKeeper's client protocol on listeners of its own.</summary>
internal sealed class ZooKeeperProtocol(ProtocolContext context, ZooKeeperOptions options) : IProtocol
{
    private ZooKeeperServer? _server;

    /// <inheritdoc/>
    public IEnumerable<Listener> Listeners => [Listener.Tcp("kv.zookeeper.enabled", options.ListenUrls, ServeAsync)];

    /// <inheritdoc/>
    public void OnNodeStarted()
    {
        var settings = context.Node().Settings.ZooKeeper ?? throw new InvalidOperationException("the node was started without kv.zookeeper.enabled");
        var log = new ConnectionLog(context);
        var adapter = new ZooKeeperAdapter(new StoreClient(context.Node, context.Clock, context.Stopping), settings, log, RandomNumberGenerator.GetBytes);
        _server = new ZooKeeperServer(context, adapter, new FourLetterWords(adapter, context.Insight, options), log);
    }

    /// <inheritdoc/>
    public void LogServing(ILogger log)
    {
        foreach (var url in options.ListenUrls)
        {
            log.ServingZooKeeper(url.HostPort);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task ServeAsync(ConnectionContext connection) => _server?.ServeAsync(connection) ?? Task.CompletedTask;
}
