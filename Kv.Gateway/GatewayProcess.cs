using System.Net.Sockets;
using System.Runtime;
using System.Runtime.ExceptionServices;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Discovery;
using Kv.Gateway.Hosting;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Kv.Gateway.Peers;
using Kv.Gateway.Takeover;
using Kv.Gateway.Tracing;
using Kv.Gateway.Ui;
using Kv.Gateway.Unix;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway;

/// <summary>Runs the process from its first log line to its exit code.</summary>
internal static class GatewayProcess
{
    /// <summary>Time for an orderly stop when the program's code has changed under it: it may hang or fail anywhere.</summary>
    private static readonly TimeSpan _damagedStopTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs until a signal, or until the node cannot go on.</summary>
    /// <returns>1 when it could not start or go on, 0 when it was removed from its cluster. After a signal the process ends by that signal.</returns>
    public static async Task<int> RunAsync(ConfigResult.Run run)
    {
        // Full collections run in the background only: with half a gigabyte in the store others stop all calls for 200 to 400 ms.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        LogSink sink;
        try
        {
            sink = LogSink.Open(run.Options.LogLevel, FormatFor(run.Options), run.Options.LogOutputs, run.Options.LogRotation);
        }
        catch (IOException noLog)
        {
            return Refuse(ConfigResult.Refused.Flags(noLog.Message));
        }

        using var logs = new KvLoggerProvider(sink);
        var log = logs.CreateLogger("etcdmain");
        using var signals = new StopSignals((name, endsAtOnce) =>
        {
            log.SignalReceived(name);
            if (endsAtOnce)
            {
                sink.Dispose();                                // what other threads say from here on is not worth a line
            }
        });
        int exitCode;
        using (sink)
        {
            exitCode = await RunAsync(run, sink, logs, log, signals).ConfigureAwait(false);
        }

        return signals.Leave(exitCode);
    }

    /// <summary>Reports a refused configuration on standard error: as a sentence to a person, as etcd's log line to a program.</summary>
    /// <returns>The exit code.</returns>
    public static int Refuse(ConfigResult.Refused refused)
    {
        if (refused.Mistake is not { } mistake || IsAtPrompt())
        {
            using var error = StandardStream.Text(StandardStream.Error());
            error.WriteLine(refused.Text);
            return refused.ExitCode;
        }

        using var sink = LogSink.Open(KvLogLevel.Info, LogFormat.Json, ["stderr"]);
        using var logs = new KvLoggerProvider(sink);
        logs.CreateLogger("etcdmain").FlagsRefused(mistake);
        return refused.ExitCode;
    }

    private static bool IsAtPrompt() => !OperatingSystem.IsWindows() && Libc.IsAtPrompt(2);

    /// <summary>Selects the log format: etcd's, unless standard error is a terminal and no log setting was given.</summary>
    private static LogFormat FormatFor(KvServerOptions options) =>
        options.LogConsole ? LogFormat.Console
        : options.LogIsAsked || !IsAtPrompt() ? LogFormat.Json
        : Environment.GetEnvironmentVariable("NO_COLOR") is { Length: > 0 } || Environment.GetEnvironmentVariable("TERM") == "dumb" ? LogFormat.PlainPrompt
        : LogFormat.Prompt;

    private static async Task<int> RunAsync(ConfigResult.Run run, LogSink sink, KvLoggerProvider logs, ILogger log, StopSignals signals)
    {
        var (options, clock) = (run.Options, TimeProvider.System);
        var started = clock.GetTimestamp();
        log.Starting(options);
        foreach (var warning in run.Warnings)
        {
            log.Configuration(warning);
        }

        if (options.UnsafeNoFsync)
        {
            log.UnsafeNoFsync();
        }

        KvLoggerActor.Use(KvNode.SystemName, sink);
        using var traces = options.Tracing is { } tracing ? TraceExporter.Start(tracing) : null;
        try
        {
            var end = await RunNodeAsync(options, logs, log, signals, started).ConfigureAwait(false);
            end.LogReason?.Invoke();                           // after what is closed: whoever looks at the end of the log finds the reason
            return end.ExitCode;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or FormatException or UnauthorizedAccessException or InvalidOperationException or SocketException)
        {
            log.StartFailed(StartFailure.Describe(failure, options));
            return 1;
        }
        catch (Exception unforeseen)
        {
            log.NodeFailed(unforeseen);                        // with its stack trace, as a field of the one line
            return 1;
        }
        finally
        {
            sink.Flush();
            KvLoggerActor.Forget(KvNode.SystemName);
        }
    }

    /// <summary>Runs one node from start to end.</summary>
    /// <returns>The exit code, and what logs why it ended if it could not go on.</returns>
    private static async Task<(int ExitCode, Action? LogReason)> RunNodeAsync(KvServerOptions options, KvLoggerProvider logs, ILogger log, StopSignals signals, long started)
    {
        var clock = TimeProvider.System;
        var metrics = new NodeMetrics(new MetricsRegistry());
        var handle = new NodeHandle();
        // In parallel with the node's start, which uses one thread most of the time.
        var executor = HostServices.Real.Executor;
        var canServe = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var building = executor.Run("gateway", () => GatewayHost.Build(options, handle.Get, metrics, logs, canServe.Task), CancellationToken.None);
        try
        {
            // A member that has data may be waiting for its last run to end, which has the ports until then.
            if (!KvNode.HasIdentity(options.DataDir) && !File.Exists(Path.Combine(options.DataDir, "member", "snap", "db")))
            {
                DeferredListenerFactory.RequireFreePorts(options);
                await building.ConfigureAwait(false);          // reads the certificates
            }

            var discovered = await DiscoverAsync(options, log).ConfigureAwait(false);
            handle.Set(await KvNode.StartAsync(
                [discovered, options.HoconOverlay, options.HoconText, KvLoggerActor.Hocon(options.LogLevel)],
                metrics,
                HostServices.Real with
                {
                    Network = settings => PeerNetwork.Create(settings, options, handle, metrics, logs.CreateLogger("peers")),
                    WaitsForDirectory = log.WaitingForDirectory,
                    ReadStatefulSet = StatefulSetReader.OfPod.ReadAsync,
                }).ConfigureAwait(false));
        }
        catch
        {
            await Task.WhenAny(building).ConfigureAwait(false);
            if (building.IsCompletedSuccessfully)
            {
                await (await building.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }

        await using var node = handle.Get();
        if (node.Settings.Extensions.Count > 0)
        {
            ExceptionHandling.SetUnhandledExceptionHandler(node.TakeUnhandled);
        }

        var app = await building.ConfigureAwait(false);
        await using (app.ConfigureAwait(false))
        {
            _ = app.Services.Authorizer;                       // reads the keys of tokens: without them nothing is served
            using var givingUp = new CancellationTokenSource();
            var starting = executor.Run("gateway start", () => app.StartAsync(givingUp.Token), CancellationToken.None).Unwrap();
            await using var takeover = new TakeoverRunner(node, options.TakeOver, logs.CreateLogger("takeover"), clock);
            log.NowServing(node.Status.Self.ToString(), options);
            foreach (var url in options.ListenMetricsUrls)
            {
                log.ServingMetrics(url.ToString());
            }

            var publication = new MemberPublication(node, takeover, options, log, clock);
            if (await UntilServableAsync(node, publication, starting, signals).ConfigureAwait(false) is { } failure)
            {
                await givingUp.CancelAsync().ConfigureAwait(false);
                await Task.WhenAny(starting).ConfigureAwait(false);
                if (signals.Received.IsCompleted)
                {
                    return (0, null);
                }

                return node.Ended.IsCompleted && await node.Ended.ConfigureAwait(false) is { IsRepairedByRestart: true } repair
                    ? (1, () => log.RestartRepairs(repair.Reason))
                    : (1, () => log.StartFailed(failure));
            }

            using var program = new ProgramFiles(ProgramFiles.Own, log.ProgramExchanged, clock);
            using var trimmer = HeapTrimmer.OfProcess(clock);
            signals.EndInOrder();
            canServe.SetResult();
            await starting.ConfigureAwait(false);
            log.LocalMember(node.Status.Self, node.Status.Cluster, node.PublishedState.Current.Members.Count);
            foreach (var url in options.Consul?.ListenUrls ?? [])
            {
                log.ServingConsul(url.HostPort);
            }

            if (FormatFor(options) is LogFormat.Prompt or LogFormat.PlainPrompt)
            {
                _ = InviteAsync(publication, options, log, started);
            }
            else
            {
                Announce(options, log, clock.GetElapsedTime(started));
            }

            ServiceManager.TellReady(log);
            var exit = await UntilEndAsync(node, publication, program, signals, log).ConfigureAwait(false);
            log.Closing(options);
            using var timeout = new CancellationTokenSource(options.RequestTimeout, clock);
            await app.StopAsync(timeout.Token).ConfigureAwait(false);
            log.Closed(options);
            return exit;
        }
    }

    /// <summary>Shows a person at a terminal a first command, once there is a leader that takes it.</summary>
    private static async Task InviteAsync(MemberPublication publication, KvServerOptions options, ILogger log, long started)
    {
        if (await publication.Done.ConfigureAwait(false) is null)
        {
            AnnouncePage(options, log);
            log.ReadyAtPrompt(TimeProvider.System.GetElapsedTime(started), options.AdvertiseClientUrls[0].HostPort);
        }
    }

    /// <summary>Logs that clients are served, in etcd's words, which scripts and test frameworks wait for.</summary>
    private static void Announce(KvServerOptions options, ILogger log, TimeSpan took)
    {
        foreach (var url in options.ListenClientUrls)
        {
            Serving(url, options.ListenClientHttpUrls.Count > 0 ? "grpc" : "grpc+http");
        }

        foreach (var url in options.ListenClientHttpUrls)
        {
            Serving(url, "http");
        }

        AnnouncePage(options, log);
        log.ReadyToServe(took);

        void Serving(KvUrl url, string traffic)
        {
            if (url.IsTls)
            {
                log.ServingSecurely(traffic, url.HostPort);
            }
            else
            {
                log.ServingInsecurely(traffic, url.HostPort);
            }
        }
    }

    private static void AnnouncePage(KvServerOptions options, ILogger log)
    {
        if (options.EnableUi && (options.ListenClientHttpUrls.Count > 0 ? options.ListenClientHttpUrls : options.AdvertiseClientUrls).FirstOrDefault(static url => !url.IsUnix) is { } url)
        {
            log.ServingPage($"{url}{UiPages.Root}");
        }
    }

    /// <summary>Finds the members at the first start; a member with an identity knows them. Empty when there is nothing to find.</summary>
    private static async Task<string> DiscoverAsync(KvServerOptions options, ILogger log)
    {
        if (KvNode.HasIdentity(options.DataDir))
        {
            return "";
        }

        if (options.Discovery is { } service)
        {
            if (options.JoinsExisting)
            {
                throw new InvalidDataException("discovery URL should not be set when joining existing initial cluster: name its members with --initial-cluster");
            }

            return await DiscoverAsync(options, service, log).ConfigureAwait(false);
        }

        return options.DiscoverySrv.Length == 0 ? "" : await DiscoverByDnsAsync(options, log).ConfigureAwait(false);
    }

    /// <summary>Finds the members by SRV records.</summary>
    private static async Task<string> DiscoverByDnsAsync(KvServerOptions options, ILogger log)
    {
        var names = new DnsSrvResolver(SrvDiscovery.ReadServer(HoconFile.ReadText(options.HoconText, SrvDiscovery.ServerKey)));
        var found = await SrvDiscovery.FindAsync(names, options.DiscoverySrv, options.DiscoverySrvName, options.Name, options.AdvertisePeerUrls).ConfigureAwait(false);
        var cluster = InitialCluster.Text(found.Cluster);
        log.Discovered(options.DiscoverySrv, cluster);
        return HoconOverlay.Lists(
            ("kv.cluster.initial-members", cluster.Split(',')), ("kv.peer.advertise-urls", found.Own));
    }

    /// <summary>Finds the members through a discovery service, which may take until the last one has started.</summary>
    private static async Task<string> DiscoverAsync(KvServerOptions options, DiscoveryOptions service, ILogger log)
    {
        var clock = TimeProvider.System;
        var own = options.AdvertisePeerUrls.Select(static url => url.ToString()).ToList();
        using IDiscoveryRegistry registry = service.Url is { } url ? new HttpRegistry(url, service.Proxy, clock) : new EtcdRegistry(service, clock);
        var cluster = await new ClusterDiscovery(registry, log, clock).JoinAsync(
            MemberIds.Founding(own, service.ClusterToken).ToString(), string.Join(',', own.Select(address => $"{options.Name}={address}"))).ConfigureAwait(false);
        log.JoinedByDiscovery(cluster);
        return HoconOverlay.Lists(("kv.cluster.initial-members", InitialCluster.Text(InitialCluster.Parse(cluster.Split(','))).Split(',')))
            + HoconOverlay.Text("kv.cluster.initial-token", service.ClusterToken);
    }

    /// <summary>Waits until clients may be served; null then, else the reason why they never will be.</summary>
    private static async Task<string?> UntilServableAsync(KvNode node, MemberPublication publication, Task starting, StopSignals signals)
    {
        var servable = publication.ServableAsync();
        var first = await Task.WhenAny(servable, starting, node.Ended, signals.Received).ConfigureAwait(false);
        if (first == node.Ended || (first == servable && node.Ended.IsCompleted))              // a node that ends fails its publication, too
        {
            return $"the node ended while it started: {(await node.Ended.ConfigureAwait(false)).Reason}";
        }

        if (first == signals.Received)
        {
            return "a signal asked the process to end while it started";
        }

        await first.ConfigureAwait(false);                     // a listener for metrics that cannot be bound ends the start
        return publication.Done.IsCompleted ? await publication.Done.ConfigureAwait(false) : null;
    }

    /// <summary>Waits for the end of the node; returns what <see cref="RunNodeAsync"/> does.</summary>
    private static async Task<(int ExitCode, Action? LogReason)> UntilEndAsync(KvNode node, MemberPublication publication, ProgramFiles program, StopSignals signals, ILogger log)
    {
        var first = await Task.WhenAny(node.Ended, signals.Received, program.Overwritten, publication.Done).ConfigureAwait(false);
        if (first == publication.Done)
        {
            if (await publication.Done.ConfigureAwait(false) is { } refused && !node.Ended.IsCompleted)
            {
                return (1, () => log.StartFailed(refused));
            }

            first = await Task.WhenAny(node.Ended, signals.Received, program.Overwritten).ConfigureAwait(false);
        }

        if (first == program.Overwritten)
        {
            var file = await program.Overwritten.ConfigureAwait(false);
            log.ProgramOverwritten(file);                      // now, for nobody knows how far the process gets
            _ = Task.Delay(_damagedStopTimeout, TimeProvider.System).ContinueWith(static _ => Libc.EndWith(1), TaskScheduler.Default);
            await node.TransferLeadershipOnShutdownAsync().ConfigureAwait(false);
            return (1, () => log.ProgramOverwritten(file));
        }

        if (first == signals.Received)
        {
            await HandOverAsync(node, log).ConfigureAwait(false);
            return (0, null);
        }

        var end = await node.Ended.ConfigureAwait(false);
        if (end.IsRepairedByRestart)
        {
            return (1, () => log.RestartRepairs(end.Reason));
        }

        if (end.IsRemoved)
        {
            log.Removed(node.Status.Self);                     // as it was told to: no failure
            return (0, null);
        }

        return (1, () => log.NodeEnded(end.Reason));
    }

    /// <summary>Hands leadership over before the process ends, and logs in etcd's words what became of it.</summary>
    private static async Task HandOverAsync(KvNode node, ILogger log)
    {
        var (self, started) = (node.Status.Self, TimeProvider.System.GetTimestamp());
        if (!node.Status.Raft.IsLeader)
        {
            log.NotLeaderAtStop(self, new NodeId(node.Status.Raft.Leader));
        }
        else if (await node.TransferLeadershipOnShutdownAsync().ConfigureAwait(false))
        {
            log.TransferFinished(self, new NodeId(node.Status.Raft.Leader), TimeProvider.System.GetElapsedTime(started));
        }
        else if (node.Status.Raft.IsSoleVoter)
        {
            log.SkippedLeadershipTransfer(self.ToString());
        }
        else
        {
            log.TransferFailed(self, default, "etcdserver: unhealthy cluster");
        }
    }
}
