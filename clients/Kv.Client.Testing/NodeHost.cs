using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Kv.Actors.Remoting;
using Kv.Client.Testing.Faults;
using Kv.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Testing;

/// <summary>The .NET host of a <see cref="KvTestNode"/>. It connects the application to the test's store, network and <see cref="TurnGate"/>.</summary>
internal sealed class NodeHost(KvTestNode node, KvTestClusterOptions options, Uri store, TestNetwork network) : IAsyncDisposable
{
    private const int DownedExitCode = -1;

    private readonly int _exitCode = Environment.ExitCode is var code and not DownedExitCode ? code : 0;
    private readonly StoreProxy _proxy = new(store, network, node.Index);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IHost? _host;
    private ClusterProcess? _process;

    /// <summary>Stops and continues the node's actors.</summary>
    public TurnGate Turns { get; } = new();

    /// <summary>The node's own address of the store.</summary>
    public string StoreUrl => _proxy.Url;

    /// <summary>The host's services; null until it is built.</summary>
    public IServiceProvider? Services => _host?.Services;

    /// <summary>The actor system; null until it is created.</summary>
    public ActorSystem? System { get; private set; }

    /// <summary>Completes when the host has stopped, or has failed to start.</summary>
    public Task Stopped => _stopped.Task;

    /// <summary>Builds and starts the host.</summary>
    public async Task StartAsync()
    {
        try
        {
            var builder = Host.CreateEmptyApplicationBuilder(settings: null);
            builder.Services.AddSingleton<IHostLifetime, NoSignals>();
            options.ConfigureHost?.Invoke(builder, node);
            builder.Configuration.AddInMemoryCollection([new("Kv:Client:Endpoints", StoreUrl)]);
            builder.Services.AddAkka(options.SystemName, Configure);
            _host = builder.Build();
            _host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(RestoreExitCode);
            await _host.StartAsync().ConfigureAwait(false);
        }
        catch
        {
            _stopped.SetResult();
            throw;
        }

        _ = _host.WaitForShutdownAsync().ContinueWith(_stopped.SetFromTask, TaskScheduler.Default);
    }

    /// <summary>Begins a graceful stop.</summary>
    public void Stop() => _host!.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

    /// <summary>Closes the node's port and its client of the store.</summary>
    public ValueTask CloseNetworkAsync() => _process?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Terminates the actor system without leaving the cluster, and stops the host.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            // Otherwise every test would end with errors about broken connections.
            System?.EventStream.SetLogLevel(Logging.LogLevelFor("OFF"));
            Turns.Open();
            if (System is { } system)
            {
                await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance, CoordinatedShutdown.PhaseActorSystemTerminate)
                    .ConfigureAwait(false);
            }

            await node.WaitForExitAsync().ConfigureAwait(false);
        }
        finally
        {
            RestoreExitCode();
            if (_host is IAsyncDisposable host)
            {
                await host.DisposeAsync().ConfigureAwait(false);
            }

            await _proxy.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void Configure(AkkaConfigurationBuilder akka)
    {
        akka.WithActors((system, _) => System = system).WithKvCluster(StoreUrl).AddSetup(new TestClusterMarker()).AddSetup(Turns);
        var joined = akka.Configuration.Value;
        ReplaceProcess(akka);

        options.ConfigureAkka?.Invoke(akka, node);

        // The application's configuration must not send events to another store, or end the process.
        var required = ConfigurationFactory.ParseString($$"""
            akka.coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off, terminate-actor-system = on }
            {{ClusterProcess.TimeoutsOf(new KvClusterOptions { DownAfter = options.DownAfter })}}
            """);
        akka.AddHocon(required.WithFallback(TurnGate.Config).WithFallback(PluginRedirect.For(joined, akka.Configuration.Value, StoreUrl)), HoconAddMode.Prepend)
            .AddHocon("akka { loglevel = WARNING, stdout-loglevel = OFF }", HoconAddMode.Append);
    }

    /// <summary>Replaces the parts of <c>WithKvCluster</c> that belong to a process: its network and its exit code.</summary>
    private void ReplaceProcess(AkkaConfigurationBuilder akka)
    {
        var transport = akka.Setups.OfType<AkkaTransportSetup>().Single();
        var process = _process = (ClusterProcess)transport.Streams;
        akka.Setups.Remove(transport);
        akka.AddSetup(new AkkaTransportSetup(new NodeStreams(process, network, node.Index), transport.MaxBytes) { Prepare = transport.Prepare });
        process.UsesRemotingSettings = false;
        process.Cluster.SetExitCode = static _ => { };

        // A refusal does not cross a partition.
        var isRefusing = process.Cluster.Policy.IsRefusing;
        process.Cluster.Policy.IsRefusing = other =>
            network.NodeAt(other.Port) is { } index && network.IsPartitioned(node.Index, index) ? Task.FromResult(false) : isRefusing(other);
    }

    /// <summary>Undoes the exit code that Akka.Hosting sets for the whole process when a node is downed, just before it stops the node's host.</summary>
    private void RestoreExitCode()
    {
        if (Environment.ExitCode == DownedExitCode && System is { } system
            && CoordinatedShutdown.Get(system).ShutdownReason is CoordinatedShutdown.ClusterDowningReason or CoordinatedShutdown.ClusterLeavingReason)
        {
            Environment.ExitCode = _exitCode;
        }
    }

    /// <summary>Replaces the default lifetime, which would handle the signals of the test's process.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
