using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Config;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Hosting;

/// <summary>Runs the members of a <see cref="LocalClusterPlan"/> as separate processes, reports their state, and restarts those that exit.</summary>
internal sealed class LocalClusterRunner(LocalClusterPlan plan, TextWriter output, TimeProvider clock) : IDisposable
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1), _restartDelay = TimeSpan.FromSeconds(5), _stopTimeout = TimeSpan.FromSeconds(15);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly Dictionary<LocalClusterMember, Process> _running = [];
    private readonly Dictionary<LocalClusterMember, long> _ended = [];
    private string _lastReport = "";
    private bool _wasHealthy;

    /// <summary>Runs until it is stopped, or until a member cannot start at all.</summary>
    /// <returns>0 when it was stopped, 1 when a member could not start.</returns>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        var sockets = new ListenSockets(ReusesPort: false, ReusesAddress: false);
        if (plan.Members.SelectMany(static member => new[] { member.ClientPort, member.PeerPort })
            .FirstOrDefault(port => sockets.IsTaken(new IPEndPoint(IPAddress.Loopback, port))) is var taken and not 0)
        {
            output.WriteLine($"127.0.0.1:{taken} is in use, perhaps by another trial cluster: choose other ports with --{EtcdFlags.TryClusterPortFlag}");
            return 1;
        }

        Directory.CreateDirectory(plan.Folder);
        output.WriteLine($"{plan.Members.Count} members on this machine, data and logs in {Path.GetFullPath(plan.Folder)}; ctrl-c stops them");
        foreach (var member in plan.Members)
        {
            Start(member);
            output.WriteLine(
                $"  {member.Name}  clients http://{member.Endpoint}  peers http://127.0.0.1:{member.PeerPort}  log {member.LogFile}  pid "
                    + $"{_running[member].Id}");
        }

        var endpoints = string.Join(',', plan.Members.Select(static member => member.Endpoint));
        output.WriteLine($"try: etcdctl --endpoints={endpoints} endpoint status -w table");
        if (plan.HasPage)
        {
            output.WriteLine($"see: http://{plan.Members[0].Endpoint}/ui/");
        }

        try
        {
            while (await PollAsync(stop).ConfigureAwait(false))
            {
                await Task.Delay(_pollInterval, clock, stop).ConfigureAwait(false);
            }

            return 1;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
        finally
        {
            await StopAsync(stop.IsCancellationRequested).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _http.Dispose();
        foreach (var process in _running.Values)
        {
            process.Dispose();
        }
    }

    /// <summary>Checks every member once.</summary>
    /// <returns>False when a member exited before the cluster had ever been healthy.</returns>
    private async Task<bool> PollAsync(CancellationToken stop)
    {
        foreach (var member in plan.Members)
        {
            if (_running.TryGetValue(member, out var process) && process.HasExited)
            {
                var code = process.ExitCode;
                process.Dispose();
                _running.Remove(member);
                if (!_wasHealthy)
                {
                    output.WriteLine($"{member.Name} could not start (exit code {code}); its log ends with\n{LastLine(member)}");
                    return false;
                }

                _ended[member] = clock.GetTimestamp();
                output.WriteLine($"{member.Name} exited with code {code}; restarting it in {_restartDelay.TotalSeconds:0} s");
            }
            else if (_ended.TryGetValue(member, out var since) && clock.GetElapsedTime(since) >= _restartDelay)
            {
                _ended.Remove(member);
                Start(member);
                output.WriteLine($"{member.Name} restarted, pid {_running[member].Id}");
            }
        }

        await ReportStateAsync(stop).ConfigureAwait(false);
        return true;
    }

    private async Task ReportStateAsync(CancellationToken stop)
    {
        var states = await Task.WhenAll(plan.Members.Select(member => StateAsync(member, stop))).ConfigureAwait(false);
        var (up, leader) = (states.Count(static state => state.Healthy), plan.Members.Zip(states).FirstOrDefault(static pair => pair.Second.Leads).First);
        _wasHealthy |= up == plan.Members.Count;
        var report = leader is null ? $"{up} of {plan.Members.Count} healthy, no leader"
            : up == plan.Members.Count ? $"the cluster is healthy; {leader.Name} leads"
            : $"{up} of {plan.Members.Count} healthy; {leader.Name} leads";
        if (report != _lastReport && (_wasHealthy || up == plan.Members.Count))
        {
            output.WriteLine(report);
        }

        _lastReport = report;
    }

    private async Task<(bool Healthy, bool Leads)> StateAsync(LocalClusterMember member, CancellationToken stop)
    {
        try
        {
            using var health = await _http.GetAsync(new Uri($"http://{member.Endpoint}/health"), stop).ConfigureAwait(false);
            var metrics = await _http.GetStringAsync(new Uri($"http://{member.Endpoint}/metrics"), stop).ConfigureAwait(false);
            return (health.IsSuccessStatusCode, metrics.Contains("\netcd_server_is_leader 1\n", StringComparison.Ordinal));
        }
        catch (Exception down) when (down is HttpRequestException or SocketException or TaskCanceledException && !stop.IsCancellationRequested)
        {
            return (false, false);
        }
    }

    private void Start(LocalClusterMember member)
    {
        var host = Environment.ProcessPath ?? throw new InvalidOperationException("The path of this program is not known.");
        var start = new ProcessStartInfo(host) { UseShellExecute = false };
        if (Path.GetFileNameWithoutExtension(host) == "dotnet")
        {
            start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, $"{typeof(LocalClusterRunner).Assembly.GetName().Name}.dll"));
        }

        foreach (var flag in member.Flags)
        {
            start.ArgumentList.Add(flag);
        }

        _running[member] = Process.Start(start) ?? throw new InvalidOperationException($"{host} did not start.");
    }

    /// <summary>Stops all members at once, and kills those that do not exit in time.</summary>
    private async Task StopAsync(bool isInterrupted)
    {
        foreach (var process in _running.Values)
        {
            Terminate(process, isInterrupted);
        }

        using var timeout = new CancellationTokenSource(_stopTimeout, clock);
        foreach (var (member, process) in _running)
        {
            try
            {
                await process.WaitForExitAsync(timeout.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                output.WriteLine($"{member.Name} did not stop in time; killing it");
                process.Kill();
            }
        }

        output.WriteLine("stopped");
    }

    private static void Terminate(Process process, bool isInterrupted)
    {
        if (process.HasExited)
        {
            return;
        }

        if (!OperatingSystem.IsWindows())
        {
            Libc.Send(process.Id, Libc.Terminate);
        }
        else if (!isInterrupted)                               // Ctrl+C reaches every process of the console, so the members are stopping already
        {
            process.Kill();
        }
    }

    private static string LastLine(LocalClusterMember member) =>
        File.Exists(member.LogFile) && File.ReadLines(member.LogFile).LastOrDefault() is { } line ? line : $"(nothing in {member.LogFile})";
}
