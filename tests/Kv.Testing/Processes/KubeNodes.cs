using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Kv.Testing.Processes;

/// <summary>Stands in for Kubernetes' scheduler and kubelets: each pod is a process with its own address, name, volumes and read-only root.</summary>
/// <remarks>
/// <code>
///  pod without a node      bound to a schedulable node, preferably an empty one
///  pod on a node           started by bubblewrap as process 1, under the pod's user; its probes are run
///  pod that runs once      reported as succeeded or failed when its process ends
///  pod to be deleted       gets SIGTERM, then SIGKILL after its grace period, and is removed once it has ended
/// </code>
/// All pods share this machine's loopback interface. At each start, a pod gets a new address in 127.77.0.0/16, which replaces 0.0.0.0 in its
/// configuration. Names are resolved through <c>/etc/hosts</c>, which lists the names that the services publish.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class KubeNodes : IAsyncDisposable
{
    private const string MergePatch = "application/merge-patch+json";
    private const int HostsFileBytes = 4096;
    private static int _addresses = Environment.ProcessId % 60 * 1000;     // shared, because several control planes can run at once
    private readonly KubeApiServer _kube;
    private readonly IReadOnlyDictionary<string, string[]> _programs;
    private readonly string[] _folders;
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-pods-").FullName;
    private readonly Dictionary<string, KubePod> _pods = [];
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _over = new();
    private readonly HttpClient _probes = new() { Timeout = TimeSpan.FromSeconds(3) };
    private readonly BlockingCollection<Action> _launches = [];
    private readonly ConcurrentQueue<string> _restarts = [];
    private Task _running = Task.CompletedTask;

    private KubeNodes(KubeApiServer kube, IReadOnlyDictionary<string, string[]> programs, string[] folders)
    {
        (_kube, _programs, _folders) = (kube, programs, folders);
        // Linux sends the parent-death signal when the thread that started a process exits, and pool threads exit after a few idle seconds. So pods
        // are started from a dedicated thread.
        new Thread(() =>
        {
            foreach (var launch in _launches.GetConsumingEnumerable())
            {
                launch();
            }
        })
        { IsBackground = true, Name = "pods" }.Start();
    }

    /// <summary>Number of pods that exited unexpectedly or were killed because their liveness probe failed.</summary>
    public int Restarts => _restarts.Count;

    /// <summary>For each of the <see cref="Restarts"/>, the cause and the pod's last output.</summary>
    public IReadOnlyList<string> RestartReports => [.. _restarts];

    /// <summary>A folder with wrappers of <c>kubectl</c>, which also supports <c>exec</c> for these pods, and of <c>helm</c>.</summary>
    public string Tools => Path.Combine(_folder, "bin");

    /// <summary>Addresses of the ready pods of a namespace, by name.</summary>
    public IReadOnlyDictionary<string, string> Ready(string space)
    {
        lock (_gate)
        {
            return _pods.Values.Where(pod => pod.Space == space && pod.IsReady && !pod.IsStopping)
                .ToDictionary(static pod => pod.Name, static pod => pod.Address);
        }
    }

    /// <summary>The output of all pods.</summary>
    public string Log
    {
        get
        {
            lock (_gate)
            {
                return string.Join('\n', _log);
            }
        }
    }

    private readonly List<string> _log = [];

    /// <summary>Returns the reason why pods cannot be started on this machine; null if they can.</summary>
    public static async Task<string?> ObstacleAsync()
    {
        if (!Command.Exists("bwrap"))
        {
            return "bubblewrap is not installed";
        }

        var probe = await Command.RunAsync("bwrap", ["--unshare-user", "--unshare-pid", "--ro-bind", "/", "/", "--proc", "/proc", "true"]);
        return probe.ExitCode == 0 ? null : $"bubblewrap cannot start processes here: {probe.Error.Trim()}";
    }

    /// <summary>Adds nodes to a control plane.</summary>
    /// <param name="kube">The control plane.</param>
    /// <param name="count">Number of nodes.</param>
    /// <param name="programs">The programs in the pods' images, each with the local command that replaces it.</param>
    /// <param name="folders">Local folders that these commands need in addition to <c>/usr</c>.</param>
    public static async Task<KubeNodes> StartAsync(KubeApiServer kube, int count, IReadOnlyDictionary<string, string[]> programs, params string[] folders)
    {
        var nodes = new KubeNodes(kube, programs, folders);
        Directory.CreateDirectory(nodes.Tools);
        var withoutWrappers = $"PATH={Quote(Environment.GetEnvironmentVariable("PATH") ?? "")}";
        nodes.WriteScript("bin/kubectl", $"""
            if [ "$1" = exec ]; then pod=$2; shift 3; exec "{nodes._folder}/exec-$pod" "$@"; fi
            {withoutWrappers} exec kubectl --kubeconfig={kube.KubeConfig} "$@"
            """);
        nodes.WriteScript("bin/helm", $"{withoutWrappers} exec helm --kubeconfig={kube.KubeConfig} \"$@\"");
        for (var i = 1; i <= count; i++)
        {
            var node = new JsonObject
            {
                ["metadata"] = new JsonObject { ["name"] = $"node-{i}", ["labels"] = new JsonObject { ["kubernetes.io/hostname"] = $"node-{i}" } },
            };
            var (status, answer) = await kube.SendAsync(HttpMethod.Post, "/api/v1/nodes", node);
            if (status != 201)
            {
                throw new InvalidOperationException($"{status} {answer}");
            }
        }

        nodes._running = Task.Run(nodes.RunAsync);
        return nodes;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _over.CancelAsync();
        await _running;
        foreach (var pod in _pods.Values.Where(static pod => pod.Process is not null))
        {
            await pod.Process!.DisposeAsync();
        }

        _launches.CompleteAdding();
        _probes.Dispose();
        _over.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task RunAsync()
    {
        while (!_over.IsCancellationRequested)
        {
            try
            {
                var (_, pods) = await _kube.SendAsync(HttpMethod.Get, "/api/v1/pods");
                var (_, nodes) = await _kube.SendAsync(HttpMethod.Get, "/api/v1/nodes");
                var free = nodes["items"]!.AsArray().Where(static node => (bool?)node!["spec"]!["unschedulable"] != true)
                    .Select(static node => (string)node!["metadata"]!["name"]!).ToList();
                var taken = pods["items"]!.AsArray().Select(static pod => (string?)pod!["spec"]!["nodeName"]).ToHashSet();
                foreach (var pod in pods["items"]!.AsArray())
                {
                    await CareForAsync(pod!, free.OrderBy(taken.Contains).FirstOrDefault(), taken);
                }
            }
            catch (HttpRequestException)
            {
                // The API server is busy; the next iteration retries.
            }

            await Task.WhenAny(Task.Delay(TimeSpan.FromMilliseconds(100)), Task.Delay(Timeout.Infinite, _over.Token));
        }
    }

    private async Task CareForAsync(JsonNode spec, string? node, HashSet<string?> taken)
    {
        var (space, name, id) = ((string)spec["metadata"]!["namespace"]!, (string)spec["metadata"]!["name"]!, (string)spec["metadata"]!["uid"]!);
        var path = $"/api/v1/namespaces/{space}/pods/{name}";
        var pod = _pods.GetValueOrDefault(id);
        if (spec["metadata"]!["deletionTimestamp"] is not null)
        {
            await StopAsync(pod, spec, path, id);
        }
        else if (spec["spec"]!["nodeName"] is null)
        {
            if (node is not null)
            {
                taken.Add(node);
                await _kube.SendAsync(
                    HttpMethod.Post, $"{path}/binding",
                    JsonNode.Parse($$"""{ "metadata": { "name": "{{name}}" }, "target": { "kind": "Node", "name": "{{node}}" } }"""));
            }
        }
        else if (pod is null)
        {
            var number = Interlocked.Increment(ref _addresses);
            lock (_gate)
            {
                _pods[id] = new KubePod(spec.DeepClone(), $"127.77.{number / 250}.{(number % 250) + 1}");
            }

            await PublishNamesAsync();
        }
        else if (pod.Process is null)
        {
            await StartWhenPossibleAsync(pod, path);
        }
        else if (pod.RunsOnce)
        {
            await ReportEndAsync(pod, path);
        }
        else if (!pod.Process.IsRunning)
        {
            var code = await pod.Process.Ended;
            if (code == 0 && await IsScaledAwayAsync(pod))
            {
                return;                                        // the member has left the cluster before the controller has deleted its pod
            }

            ReportRestart(pod, $"exited with code {code} after {pod.Failures} failed liveness probes");
            await pod.Process.DisposeAsync();
            await StartAsync(pod);
        }
        else
        {
            await ProbeAsync(pod, path);
        }
    }

    /// <summary>A pod waits for its secrets and config maps, which may be created after it.</summary>
    private async Task StartWhenPossibleAsync(KubePod pod, string path)
    {
        try
        {
            await StartAsync(pod);
            await TellAsync(pod, path);
        }
        catch (KeyNotFoundException missing)
        {
            Record(pod, $"waits: {missing.Message}");
        }
    }

    private async Task ReportEndAsync(KubePod pod, string path)
    {
        if (pod is { Phase: "Running", Process.IsRunning: false })
        {
            pod.Phase = await pod.Process.Ended == 0 ? "Succeeded" : "Failed";
            await TellAsync(pod, path);
        }
    }

    private void Record(KubePod pod, string line)
    {
        lock (_gate)
        {
            _log.Add($"{pod.Name} {line}");
        }
    }

    /// <summary>Whether a pod's ordinal is beyond the replicas of its StatefulSet.</summary>
    private async Task<bool> IsScaledAwayAsync(KubePod pod)
    {
        var dash = pod.Name.LastIndexOf('-');
        if (dash < 0 || !int.TryParse(pod.Name.AsSpan(dash + 1), CultureInfo.InvariantCulture, out var ordinal))
        {
            return false;
        }

        var (status, set) = await _kube.SendAsync(HttpMethod.Get, $"/apis/apps/v1/namespaces/{pod.Space}/statefulsets/{pod.Name[..dash]}");
        return status == 200 && ordinal >= (int)set["spec"]!["replicas"]!;
    }

    private void ReportRestart(KubePod pod, string cause)
    {
        var output = Log.Split('\n').Where(line => line.StartsWith($"{pod.Name} ", StringComparison.Ordinal));
        _restarts.Enqueue($"{string.Join('\n', output.TakeLast(15))}\n{pod.Name} {cause}");
    }

    private async Task ProbeAsync(KubePod pod, string path)
    {
        var container = pod.Container;
        pod.HasStarted = pod.HasStarted || await IsWellAsync(pod, container["startupProbe"]);
        if (!pod.HasStarted)
        {
            return;
        }

        pod.Failures = await IsWellAsync(pod, container["livenessProbe"]) ? 0 : pod.Failures + 1;
        if (pod.Failures > (int)container["livenessProbe"]!["failureThreshold"]!)
        {
            await pod.Process!.KillAsync();
        }

        if (await IsWellAsync(pod, container["readinessProbe"]) is var ready && ready != pod.IsReady)
        {
            pod.IsReady = ready;
            await TellAsync(pod, path);
            await PublishNamesAsync();
        }
    }

    private async Task<bool> IsWellAsync(KubePod pod, JsonNode? probe)
    {
        var (page, name) = ((string)probe!["httpGet"]!["path"]!, (string)probe["httpGet"]!["port"]!);
        var port = (int)pod.Container["ports"]!.AsArray().Single(port => (string)port!["name"]! == name)!["containerPort"]!;
        try
        {
            using var answer = await _probes.GetAsync(new Uri($"http://{pod.Address}:{port}{page}"));
            return answer.IsSuccessStatusCode;
        }
        catch (Exception none) when (none is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }

    private async Task StopAsync(KubePod? pod, JsonNode spec, string path, string id)
    {
        if (pod?.Process is { IsRunning: true } process)
        {
            if (!pod.IsStopping)
            {
                pod.IsStopping = true;
                pod.KillAt = DateTime.UtcNow.AddSeconds((int)(spec["metadata"]!["deletionGracePeriodSeconds"] ?? 30));
                Signals.Send(ChildOf(process.Id), Signals.Terminate);
            }
            else if (DateTime.UtcNow > pod.KillAt)
            {
                ReportRestart(pod, "exceeded its grace period");
                await process.KillAsync();
            }

            return;
        }

        lock (_gate)
        {
            _pods.Remove(id);
        }

        await PublishNamesAsync();
        await _kube.SendAsync(HttpMethod.Delete, path, JsonNode.Parse($$"""{ "gracePeriodSeconds": 0, "preconditions": { "uid": "{{id}}" } }"""));
    }

    private Task<(int Status, JsonNode Answer)> TellAsync(KubePod pod, string path)
    {
        string Condition(string type, bool isTrue) => $$"""{ "type": "{{type}}", "status": "{{isTrue}}" }""";
        return _kube.SendAsync(HttpMethod.Patch, $"{path}/status", JsonNode.Parse($$"""
            { "status": { "phase": "{{pod.Phase}}", "podIP": "{{pod.Address}}", "podIPs": [{ "ip": "{{pod.Address}}" }],
              "conditions": [{{Condition("PodScheduled", true)}}, {{Condition("Initialized", true)}},
                {{Condition("ContainersReady", pod.IsReady)}}, {{Condition("Ready", pod.IsReady)}}] } }
            """), MergePatch);
    }

    /// <summary>Publishes the pods' DNS names. A pod that is not ready is published only if its service allows that.</summary>
    private async Task PublishNamesAsync()
    {
        List<KubePod> pods;
        lock (_gate)
        {
            pods = [.. _pods.Values];
        }

        var lines = new List<string> { "127.0.0.1 localhost" };
        var (_, services) = await _kube.SendAsync(HttpMethod.Get, "/api/v1/services");
        foreach (var service in services["items"]!.AsArray())
        {
            var name = (string)service!["metadata"]!["name"]!;
            var publishesAll = (bool?)service["spec"]!["publishNotReadyAddresses"] == true;
            foreach (var pod in pods.Where(pod => pod.BelongsTo(service) && (pod.IsReady || publishesAll)))
            {
                var names = (string?)pod.Spec["subdomain"] == name ? $"{pod.Name}.{name}.{pod.Space}.svc" : $"{name} {name}.{pod.Space}.svc";
                lines.Add($"{pod.Address} {names}");
            }
        }

        // The pods have this file mounted, so it is overwritten in place, and never truncated.
        var text = string.Join('\n', lines).PadRight(HostsFileBytes, '\n');
        using var hosts = File.OpenHandle(Path.Combine(_folder, "hosts"), FileMode.OpenOrCreate, FileAccess.Write);
        await RandomAccess.WriteAsync(hosts, Encoding.ASCII.GetBytes(text), fileOffset: 0);
    }

    private async Task StartAsync(KubePod pod)
    {
        var inputs = new KubePodInputs(_kube, pod, Path.Combine(_folder, "volumes"));
        var variables = await inputs.VariablesAsync();
        string Expand(string text) =>
            Variable.Replace(text, found => variables.GetValueOrDefault(found.Groups[1].Value, found.Value))
                .Replace("0.0.0.0", pod.Address, StringComparison.Ordinal);
        var command = pod.Container["command"]!.AsArray().Select(part => Expand((string)part!)).ToList();
        var security = pod.Spec["securityContext"]!;
        List<string> place =
        [
            "--die-with-parent", "--cap-drop", "ALL", "--unshare-user", "--unshare-pid", "--as-pid-1", "--uid",
            $"{security["runAsUser"]}", "--gid", $"{security["runAsGroup"]}", "--clearenv",
            "--setenv", "PATH", "/usr/local/bin:/usr/bin:/bin", "--setenv", "DOTNET_EnableDiagnostics", "0",
            "--setenv", "DOTNET_TC_CallCountThreshold", "400",           // as in tests/hang.runsettings
            "--setenv", "KUBERNETES_SERVICE_HOST", _kube.Url.Host, "--setenv", "KUBERNETES_SERVICE_PORT", _kube.Url.Port.ToString(CultureInfo.InvariantCulture),
            "--ro-bind", "/usr", "/usr", "--symlink", "usr/bin", "/bin", "--symlink", "usr/lib", "/lib",
            "--symlink", "usr/lib64", "/lib64", "--ro-bind", "/etc/ssl", "/etc/ssl",
            "--proc", "/proc", "--dev", "/dev", "--dir", "/tmp", "--ro-bind", Path.Combine(_folder, "hosts"), "/etc/hosts",
        ];
        foreach (var folder in _folders)
        {
            place.AddRange(["--ro-bind", folder, folder]);
        }

        foreach (var (name, value) in variables)
        {
            place.AddRange(["--setenv", name, value]);
        }

        foreach (var mount in pod.Container["volumeMounts"]!.AsArray())
        {
            var volume = pod.Spec["volumes"]!.AsArray().Single(volume => (string)volume!["name"]! == (string)mount!["name"]!)!;
            place.AddRange([(bool?)mount!["readOnly"] == true ? "--ro-bind" : "--bind", await inputs.FolderOfAsync(volume), (string)mount["mountPath"]!]);
        }

        place.AddRange(["--remount-ro", "/"]);
        // For kubectl exec: all pods share localhost here.
        var local = $"{pod.Name}.{pod.Spec["subdomain"]}.{pod.Space}.svc";
        WriteScript(
            $"exec-{pod.Name}",
            $"exec bwrap {string.Join(' ', place.Select(part => Quote(part.Replace("localhost", local, StringComparison.Ordinal))))} \\\n  "
                + $"--setenv ETCDCTL_ENDPOINTS {variables.GetValueOrDefault("SCHEME")}://{local}:2379 --setenv ETCDCTL_API 3 \"$@\"");
        pod.Process = await LaunchAsync([.. place, .. _programs.GetValueOrDefault(command[0]) ?? [command[0]], .. command[1..]], line => Record(pod, line));
        (pod.HasStarted, pod.Failures) = (false, 0);
    }

    /// <summary>Starts a process on the dedicated launcher thread.</summary>
    private Task<BackgroundProcess> LaunchAsync(string[] arguments, Action<string> output)
    {
        var started = new TaskCompletionSource<BackgroundProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        _launches.Add(() =>
        {
            try
            {
                started.SetResult(BackgroundProcess.Start("bwrap", arguments, output));
            }
            catch (System.ComponentModel.Win32Exception missing)
            {
                started.SetException(missing);
            }
        });
        return started.Task;
    }

    private void WriteScript(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, $"#!/bin/sh\n{text}\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
    }

    private static string Quote(string text) => $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    /// <summary>Finds the process that bubblewrap started, which is the target of signals.</summary>
    private static int ChildOf(int process) => int.Parse(File.ReadAllText($"/proc/{process}/task/{process}/children").Trim(), CultureInfo.InvariantCulture);

    [GeneratedRegex(@"\$\((\w+)\)")]
    private static partial Regex Variable { get; }
}
