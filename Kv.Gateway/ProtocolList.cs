using Kv.Gateway.Consul;
using Kv.Gateway.Diagnosis;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tenants;
using Kv.Gateway.Ui;
using Kv.Gateway.Undo;
using Kv.Gateway.V2;
using Kv.Gateway.ZooKeeper;
using Kv.Gateway.ZooKeeper.Import;

namespace Kv.Gateway;

/// <summary>The protocols that a member serves, both as the service and embedded in an application. A new protocol is registered here.</summary>
internal sealed class ProtocolList : IAsyncDisposable
{
    private readonly List<IProtocol> _all;

    /// <summary>Creates the protocols that are enabled. The code of the others is not loaded.</summary>
    /// <param name="context">Disposed with the list.</param>
    public ProtocolList(ProtocolContext context)
    {
        Context = context;
        Etcd = new EtcdProtocol(context);
        _all = [new StatusProtocol(context)];
        if (context.Options.EnableV2)
        {
            _all.Add(new V2Protocol(context));
        }
        else
        {
            _all.Add(new DisabledV2Protocol(context));
        }

        var json = Etcd.Json(takesCertificates: true);
        var undo = new UndoProtocol(context, json.Handle);
        var diagnosis = new DiagnosisProtocol(context, Etcd);
        _all.AddRange([Etcd, undo, new TenantProtocol(context), diagnosis]);
        if (context.Options.EnableUi)
        {
            _all.Add(new UiProtocol(context, diagnosis, RouteTable.Serve(undo.Calls, others: json.Handle), new ConsulInventory(), new ZooKeeperNodeTree()));
        }

        if (context.Options.Consul is { } consul)
        {
            _all.Add(new ConsulProtocol(context, consul, diagnosis.CheckMembersAsync));
        }

        if (context.Options.ZooKeeper is { } zooKeeper)
        {
            _all.AddRange([new ZooKeeperProtocol(context, zooKeeper), new ImportProtocol(context)]);
        }

        Routes = [.. _all.SelectMany(static protocol => protocol.Routes)];
    }

    public ProtocolContext Context { get; }

    /// <summary>The etcd v3 API. The host hands its gRPC methods directly to an HTTP/2 server.</summary>
    public EtcdProtocol Etcd { get; }

    public IReadOnlyList<IProtocol> All => _all;

    /// <summary>The listeners of all protocols, without the client port.</summary>
    public IEnumerable<Listener> Listeners => _all.SelectMany(static protocol => protocol.Listeners);

    /// <summary>The routes of all protocols on the client port, without the gRPC methods.</summary>
    public IReadOnlyList<HttpRoute> Routes { get; }

    /// <summary>Creates the pipeline for the client port's requests other than gRPC calls.</summary>
    public RequestDelegate CreatePipeline() => TextResponses.AnswerOptions(RouteTable.Serve(Routes));

    /// <summary>Starts the protocols before and after the listeners open.</summary>
    /// <param name="listen">Opens the listeners.</param>
    public async Task StartAsync(Func<Task> listen)
    {
        Context.PublishLimits();
        foreach (var protocol in _all)
        {
            protocol.OnNodeStarted();
        }

        await listen().ConfigureAwait(false);
        Context.Listening.TrySetResult();
        foreach (var protocol in _all)
        {
            await protocol.StartAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Disposes the protocols in reverse order, then their context.</summary>
    public async ValueTask DisposeAsync()
    {
        for (var i = _all.Count - 1; i >= 0; i--)
        {
            await _all[i].DisposeAsync().ConfigureAwait(false);
        }

        Context.Dispose();
    }
}
