using System.Net.Sockets;
using System.Runtime;
using System.Runtime.ExceptionServices;
using Kv.Actors.Bootstrap;
using Kv.Actors.Metrics;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Hosting.Discovery;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Kv.Gateway.Platform;
using Kv.Gateway.Ui;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway;

/// <summary>Runs the service: the log, signals and exit code around one <see cref="MemberHost"/>.</summary>
internal static class GatewayProcess
{
    /// <summary>The time limit for a graceful stop after the program's files were overwritten. Any code may then hang or fail.</summary>
    private static readonly TimeSpan _damagedStopTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Runs until a signal arrives or the node stops.</summary>
    /// <returns>1 if the member failed, 0 if it was removed from its cluster. After a signal, the process terminates with that signal.</returns>
    public static async Task<int> RunAsync(ConfigResult.Run run)
    {
        // Run full collections in the background only. With half a gigabyte in the store, a blocking one pauses all calls for 200 to 400 ms.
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
                sink.Dispose();                                // drop the lines that other threads log from now on
            }
        });
        int exitCode;
        using (sink)
        {
            exitCode = await RunAsync(run, sink, logs, log, signals).ConfigureAwait(false);
        }

        return signals.Leave(exitCode);
    }

    /// <summary>Reports an invalid configuration on standard error: as plain text on a terminal, otherwise as etcd's JSON log line.</summary>
    /// <returns>The exit code.</returns>
    public static int Refuse(ConfigResult.Refused refused)
    {
        if (refused.Mistake is not { } mistake || ThisProcess.IsAtPrompt)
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

    /// <summary>Selects the log format: etcd's, unless standard error is a terminal and no log setting was given.</summary>
    private static LogFormat FormatFor(KvServerOptions options) => options switch
    {
        { LogConsole: true } => LogFormat.Console,
        { LogIsAsked: false } when ThisProcess.IsAtPrompt => ThisProcess.ShowsColours ? LogFormat.Prompt : LogFormat.PlainPrompt,
        _ => LogFormat.Json,
    };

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
        var outOfMemory = NodeExitReason.OutOfMemory().Reason;
        using var memoryWatch = OutOfMemoryWatch.OfProcess(outOfMemory, stack => log.RanOutOfMemory(outOfMemory, stack));
        AppDomain.CurrentDomain.UnhandledException += (_, unhandled) => EndWithFailure(log, (Exception)unhandled.ExceptionObject);
        using var traces = options.Tracing is { } tracing ? TraceExporter.Start(tracing) : null;
        var setup = new MemberSetup(options, new NodeHandle(), new NodeMetrics(new MetricsRegistry()), logs, log);
        Exit exit;
        try
        {
            exit = await RunMemberAsync(setup, signals, memoryWatch, started).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure
            is IOException or InvalidDataException or FormatException or UnauthorizedAccessException or InvalidOperationException or SocketException)
        {
            exit = Exit.Failure(StartFailure.Describe(failure, options), log.StartFailed);
        }
        catch (Exception unexpected)
        {
            exit = Exit.Failure(unexpected.Message, _ => log.NodeFailed(unexpected));      // the stack trace is a field of the line
        }

        exit.LogReason?.Invoke();                              // after the shutdown, so that the reason is the last line of the log
        sink.Flush();
        KvLoggerActor.Forget(KvNode.SystemName);
        if (exit.Reason is { } reason)
        {
            await ExitReport.SendAsync(options, setup.Node.Current, reason).ConfigureAwait(false);
        }

        return exit.Code;
    }

    /// <summary>Ends the process with a line of the log. The runtime would print plain text and abort.</summary>
    private static void EndWithFailure(ILogger log, Exception unhandled)
    {
        log.NodeFailed(unhandled);
        ThisProcess.EndWith(1);
    }

    /// <summary>Runs the member from its start to its stop.</summary>
    private static async Task<Exit> RunMemberAsync(MemberSetup setup, StopSignals signals, OutOfMemoryWatch memoryWatch, long started)
    {
        var (options, log, clock) = (setup.Options, setup.Log, TimeProvider.System);
        await using var member = new MemberHost(setup);
        await member.StartAsync(services => StartNodeAsync(setup, member.Built, services)).ConfigureAwait(false);
        memoryWatch.ExtensionAssemblies = member.Node.ExtensionAssemblies;
        if (await member.PublishAsync(interrupted: signals.Received).ConfigureAwait(false) is { } failure)
        {
            return signals.Received.IsCompleted ? Exit.Success
                : member.Node.Ended.IsCompleted && await member.Node.Ended.ConfigureAwait(false) is { IsRepairedByRestart: true } repair
                    ? Exit.Failure(repair.Reason, log.RestartRepairs)
                    : Exit.Failure(failure, log.StartFailed);
        }

        using var program = new ProgramFiles(ProgramFiles.Own, log.ProgramExchanged, clock);
        using var trimmer = HeapTrimmer.OfProcess(clock);
        HeapLimit.Follow(member.Node.Memory, member.Node.Settings.Memory.HeapBytes);
        using var meter = new ProcessMemory(member.Node.Memory, member.Node.Settings.Memory, clock);
        signals.EndInOrder();
        await member.ServeAsync().ConfigureAwait(false);
        var ready = new ReadyMessages(options, UiPages.Root, log);
        if (FormatFor(options) is LogFormat.Prompt or LogFormat.PlainPrompt)
        {
            _ = ready.AnnounceAtPromptAsync(member.Published, started);
        }
        else
        {
            ready.Announce(clock.GetElapsedTime(started));
        }

        ServiceManager.TellReady(log);
        var exit = await WaitForExitAsync(member, program, signals, log).ConfigureAwait(false);
        await member.StopAsync().ConfigureAwait(false);
        return exit;
    }

    /// <summary>Starts the node in its own actor system.</summary>
    private static async Task<KvNode> StartNodeAsync(MemberSetup setup, Task gatewayBuilt, HostServices services)
    {
        var options = setup.Options;

        // A new member checks its ports and certificates before it writes an identity.
        // A member with data skips this: its previous process may still be stopping, and holds the ports until then.
        if (!KvNode.HasIdentity(options.DataDir) && !File.Exists(Path.Combine(options.DataDir, "member", "snap", "db")))
        {
            DeferredListenerFactory.RequireFreePorts(options);
            await gatewayBuilt.ConfigureAwait(false);
        }

        var discovered = await InitialMembers.DiscoverAsync(options, setup.Log).ConfigureAwait(false);
        var node = await KvNode.StartAsync(
            [discovered, options.HoconOverlay, options.HoconText, KvLoggerActor.Hocon(options.LogLevel)], setup.Metrics, services).ConfigureAwait(false);
        if (node.Settings.Extensions.Count > 0)
        {
            ExceptionHandling.SetUnhandledExceptionHandler(node.TakeUnhandled);
        }

        return node;
    }

    /// <summary>Waits for a reason to stop, and hands over leadership if the node still runs.</summary>
    private static async Task<Exit> WaitForExitAsync(MemberHost member, ProgramFiles program, StopSignals signals, ILogger log)
    {
        var node = member.Node;
        var first = await Task.WhenAny(node.Ended, signals.Received, program.Overwritten, member.Published).ConfigureAwait(false);
        if (first == member.Published)
        {
            if (await member.Published.ConfigureAwait(false) is { } refused && !node.Ended.IsCompleted)
            {
                return Exit.Failure(refused, log.StartFailed);
            }

            first = await Task.WhenAny(node.Ended, signals.Received, program.Overwritten).ConfigureAwait(false);
        }

        if (first == program.Overwritten)
        {
            var file = await program.Overwritten.ConfigureAwait(false);
            log.ProgramOverwritten(file);                      // also now, because the process may crash before its last line
            _ = Task.Delay(_damagedStopTimeout, TimeProvider.System).ContinueWith(static _ => ThisProcess.EndWith(1), TaskScheduler.Default);
            await node.TransferLeadershipOnShutdownAsync().ConfigureAwait(false);
            return new Exit(1, () => log.ProgramOverwritten(file));
        }

        if (first == signals.Received)
        {
            await member.HandOverAsync().ConfigureAwait(false);
            return Exit.Success;
        }

        var end = await node.Ended.ConfigureAwait(false);
        if (end.IsRepairedByRestart)
        {
            return Exit.Failure(end.Reason, log.RestartRepairs);
        }

        if (end.IsRemoved)
        {
            log.Removed(node.Status.Self);                     // an operator asked for it, so it is not a failure
            return Exit.Success;
        }

        return Exit.Failure(end.Reason, log.NodeEnded);
    }

    /// <summary>An exit code, and an action that logs the reason for a failure.</summary>
    private sealed record Exit(int Code, Action? LogReason)
    {
        public static Exit Success => new(0, null);

        /// <summary>The reason for the other members; null to tell them nothing.</summary>
        public string? Reason { get; private init; }

        public static Exit Failure(string reason, Action<string> log) => new(1, () => log(reason)) { Reason = reason };
    }
}
