using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>
/// Tests the behaviour that a service manager, shell or supervisor expects of a server. Effects of signals and exit codes are those
/// of etcd 3.5.30.
/// </summary>
[SystemTier(Suite.Operations)]
public sealed class ParentTests : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(5);

    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-parent-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_service_manager_is_notified_once_clients_are_served(bool isAbstract)
    {
        var name = isAbstract ? $"@kv-{Path.GetFileName(_scratch)}" : Path.Combine(_scratch, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(isAbstract ? $"\0{name[1..]}" : name));
        await using var server = await KvServer.StartUnderAsync(["env", $"NOTIFY_SOCKET={name}"]);
        var told = new byte[100];
        var length = await manager.ReceiveAsync(told).WaitAsync(PatientTestKit.Patience);
        Assert.Equal("READY=1", Encoding.UTF8.GetString(told, 0, length).TrimEnd('\n'));
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        Assert.Equal(0, manager.Available);
    }

    [Fact]
    public async Task An_unreachable_service_manager_does_not_stop_the_process()
    {
        await using var server = await KvServer.StartUnderAsync(["env", $"NOTIFY_SOCKET={_scratch}/nobody"]);
        Assert.Equal(KvServer.EndedByTerm, await server.TerminateAsync());
        Assert.Contains("failed to notify systemd for readiness", server.Log, StringComparison.Ordinal);
    }

    /// <summary>Shells start background jobs with SIGINT ignored. <c>nohup</c> ignores SIGHUP deliberately.</summary>
    [Theory]
    [InlineData("TERM", "", 143)]
    [InlineData("INT", "", 130)]
    [InlineData("INT", "INT", 130)]
    [InlineData("TERM", "TERM", 143)]
    [InlineData("HUP", "", 129)]
    [InlineData("QUIT", "", 2)]
    public async Task A_signal_ends_it_and_is_its_exit_status(string signal, string ignoredAtStart, int exitCode)
    {
        await using var server = await StartAsync(ignoredAtStart);
        await server.SignalAsync(signal);
        Assert.Equal(exitCode, await server.EndAsync().WaitAsync(Soon));
        Assert.Equal(signal is "TERM" or "INT", server.Log.Contains("closed etcd server", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("USR1 USR2 ALRM VTALRM PROF IO PWR XCPU STKFLT PIPE WINCH CONT", "")]
    [InlineData("HUP", "HUP")]
    public async Task Signals_without_a_meaning_for_the_server_do_no_harm(string signals, string ignoredAtStart)
    {
        await using var server = await StartAsync(ignoredAtStart);
        foreach (var signal in signals.Split(' '))
        {
            await server.SignalAsync(signal);
        }

        using var http = new HttpClient();
        Assert.Contains("\"health\":\"true\"", await http.GetStringAsync($"http://{server.Endpoint}/health"), StringComparison.Ordinal);
    }

    /// <summary>There is nothing to close yet, and no leader to wait for.</summary>
    [Fact]
    public async Task A_signal_during_the_start_ends_the_process_at_once_without_a_failure()
    {
        var (client, peer) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        using var process = Command.Start(KvServer.Host,
        [
            KvServer.Assembly(), "--data-dir", Path.Combine(_scratch, "data"), $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            $"--initial-cluster=default={peer},b=http://127.0.0.1:1,c=http://127.0.0.1:2",
        ]);
        var log = new StringBuilder();
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        while (!log.ToString().Contains("this member has no data and", StringComparison.Ordinal))
        {
            log.AppendLine(await process.StandardError.ReadLineAsync(patience.Token));
        }

        Assert.True(Signals.Send(process.Id, Signals.Terminate));
        await process.WaitForExitAsync().WaitAsync(Soon);
        log.Append(await process.StandardError.ReadToEndAsync());
        Assert.Equal(KvServer.EndedByTerm, process.ExitCode);
        Assert.DoesNotContain("\"fatal\"", log.ToString(), StringComparison.Ordinal);
        Assert.Contains("received signal; shutting down", log.ToString().TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
    }

    /// <summary><c>server 2>&amp;1 | head -1</c> comes to an end.</summary>
    [Fact]
    public async Task A_log_pipe_without_a_reader_ends_the_process_by_SIGPIPE()
    {
        var result = await Command.RunAsync("bash", ["-c", $"{KvServer.Host} \"$@\" 2>&1 | head -1; echo ${{PIPESTATUS[0]}}", "bash", .. Flags()]);
        var lines = result.Succeeded().TrimEnd().Split('\n');
        Assert.Contains("starting an etcd server", lines[0], StringComparison.Ordinal);
        Assert.Equal("141", lines[^1]);
    }

    /// <summary>journald reads a service's output from a socket, and systemd does not restart a service that SIGPIPE has ended.</summary>
    [Fact]
    public async Task A_log_socket_whose_reader_is_gone_does_not_end_it()
    {
        using var journal = new TcpListener(IPAddress.Loopback, 0);
        journal.Start();
        var (log, flags) = (Path.Combine(_scratch, "log"), Flags());
        var running = Command.RunAsync("bash", ["-c",
            $"""
            {KvServer.Host} "$@" --log-outputs=stdout,stderr,{log} > /dev/tcp/127.0.0.1/{((IPEndPoint)journal.LocalEndpoint).Port} 2>&1 & server=$!
            until grep -q 'ready to serve' {log}; do kill -0 $server || exit 99; sleep 0.1; done 2>/dev/null
            kill $server; wait $server; echo "ended $?"
            """, "bash", .. flags]);
        (await journal.AcceptSocketAsync().WaitAsync(PatientTestKit.Patience)).Dispose();
        Assert.Equal("ended 143\n", (await running).Succeeded());
    }

    /// <summary>The runtime soon reuses a descriptor that was closed at start. Regression: log lines went into its signal pipe, and it aborted.</summary>
    [Theory]
    [InlineData("0<&-")]
    [InlineData("1>&-")]
    [InlineData("2>&-")]
    [InlineData("0<&- 1>&- 2>&-")]
    public async Task Closed_descriptors_are_never_written_to(string closed)
    {
        // The runtime of .NET 11 starts no program without standard input. The native program is tested without it.
        if (KvServer.Assembly().EndsWith(".dll", StringComparison.Ordinal))
        {
            closed = closed.Replace("0<&-", "0</dev/null", StringComparison.Ordinal);
        }

        var log = Path.Combine(_scratch, "log");
        var flags = Flags();
        var result = await Command.RunAsync("bash", ["-c",
            $"""
            {KvServer.Host} "$@" --log-outputs=stdout,stderr,{log} {closed} & server=$!
            until grep -q 'ready to serve' {log}; do kill -0 $server || exit 99; sleep 0.1; done 2>/dev/null
            kill $server; wait $server; echo "ended $?"
            """, "bash", .. flags]);
        Assert.EndsWith("ended 143\n", result.Succeeded(), StringComparison.Ordinal);
    }

    /// <summary>A supervisor with a terminal of its own, or <c>docker run -t</c>, reads JSON lines from it, from the first byte on.</summary>
    [Fact]
    public async Task On_a_terminal_that_a_program_reads_every_line_is_json()
    {
        var lines = await OnTerminalAsync($"exec {KvServer.Host} \"$@\"", "ready to serve client requests");
        Assert.All(lines, static line => Assert.Equal(JsonValueKind.Object, JsonElement.Parse(line).ValueKind));
    }

    [Fact]
    public async Task Interactive_output_has_short_lines_and_ends_with_a_command_to_try()
    {
        var lines = await OnTerminalAsync($"set -m; {KvServer.Host} \"$@\"; true", "etcdctl --endpoints=127.0.0.1:");
        Assert.All(lines, static line => Assert.Matches(@"^\d\d:\d\d:\d\d  (\x1b\[\d+m)?\w+ ?(\x1b\[0m)?  .{1,200}$", line));
        Assert.Matches(@"ready after \d+\.\d s: etcdctl --endpoints=127\.0\.0\.1:\d+ put greeting hello$", lines[^1]);
    }

    [Fact]
    public async Task A_log_flag_overrides_interactive_output_even_with_its_default_value()
    {
        var lines = await OnTerminalAsync($"set -m; {KvServer.Host} \"$@\" --log-format=json; true", "ready to serve client requests");
        Assert.All(lines, static line => Assert.Equal(JsonValueKind.Object, JsonElement.Parse(line).ValueKind));
    }

    [Theory]
    [InlineData("--heartbeat-interval=0", "--heartbeat-interval must be >0 (set to 0ms)")]
    [InlineData("--log-outputs=none/x.log", "open sink \"none/x.log\": open none/x.log: no such file or directory")]
    [InlineData("what", "'what' is not a valid flag")]
    public async Task An_error_is_one_json_line_and_exit_code_1(string flag, string error)
    {
        var result = await Command.RunAsync(KvServer.Host, [.. Flags(), flag]);
        Assert.Equal((1, ""), (result.ExitCode, result.Output));
        var line = JsonElement.Parse(result.Error);
        Assert.Equal("failed to verify flags", line.GetProperty("msg").GetString());
        Assert.Equal(error, line.GetProperty("error").GetString());
    }

    /// <summary>Independent of the signals that the test process ignores, for example under <c>nohup</c>.</summary>
    private static Task<KvServer> StartAsync(string ignoredSignal) =>
        KvServer.StartUnderAsync(ignoredSignal.Length == 0 ? ["env", "--default-signal"] : ["env", "--default-signal", $"--ignore-signal={ignoredSignal}"]);

    /// <summary>Creates the command line of a server on free ports, the program first.</summary>
    private string[] Flags()
    {
        var (client, peer) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        return
        [
            KvServer.Assembly(), "--data-dir", Path.Combine(_scratch, "data"), $"--listen-client-urls={client}", $"--advertise-client-urls={client}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}",
        ];
    }

    /// <summary>Runs a shell's script on a terminal, with the server's flags as its arguments, until a line says <paramref name="last"/>.</summary>
    private async Task<List<string>> OnTerminalAsync(string script, string last)
    {
        var file = Path.Combine(_scratch, "start.sh");
        await File.WriteAllTextAsync(file, $"set -- {string.Join(' ', Flags())}\n{script}\n");
        using var terminal = Command.Start("script", ["-qfec", $"exec bash {file}", "/dev/null"], new Dictionary<string, string> { ["TERM"] = "xterm" });
        try
        {
            var lines = new List<string>();
            while (lines.Count == 0 || !lines[^1].Contains(last, StringComparison.Ordinal))
            {
                var line = await terminal.StandardOutput.ReadLineAsync().WaitAsync(PatientTestKit.Patience);
                Assert.True(line is not null, $"it never said {last}:\n{string.Join('\n', lines)}");
                lines.Add(line.TrimEnd('\r'));
            }

            return lines;
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
            await terminal.WaitForExitAsync();
        }
    }
}
