using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;
using static Kv.Interop.KubeCluster;

namespace Kv.Interop;

/// <summary>The manifest and the commands of docs/operating/kubernetes.md, under the real StatefulSet and disruption controllers.</summary>
[Heavy]
[SystemTier(Suite.Kubernetes)]
public sealed class KubernetesManifestTests(ITestOutputHelper output) : IDisposable
{
    private const int Writers = 20, WritesEachSecond = 50;
    private const string CreateSecret = "kubectl create secret generic kvactors-root --from-literal=password=s3cret";
    private const string RemovePassword = "sed -i '/# root password/d' kvactors.yaml";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-manifest-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "openssl")]
    public Task The_manual_s_members_serve_with_tls_and_survive_restarts_and_a_drain() => RunAsync(async (nodes, run) =>
    {
        var started = Stopwatch.GetTimestamp();
        var plain = Manual.Commands("operating/kubernetes.md", "Without Helm");
        Assert.EndsWith("OK\ngreeting\nhello\n", await run(plain[0]), StringComparison.Ordinal);
        output.WriteLine($"from nothing to a write: {Stopwatch.GetElapsedTime(started).TotalSeconds:0.0} s");
        Assert.Contains("user name is empty", await run("! kubectl exec kvactors-1 -- etcdctl get greeting 2>&1"), StringComparison.Ordinal);
        var template = Path.Combine(KvServer.Repository(), "clients", "Kv.Templates", "content", "kvactors-akka", "kubernetes.yaml");
        Assert.Contains("deployment.apps/shop created", await run($"kubectl create --dry-run=server -f '{template}'"), StringComparison.Ordinal);
        await run(plain[1]);

        var secure = Manual.Commands("operating/kubernetes.md", "TLS and users");
        await run(RemovePassword);                             // the load uses the JSON API, which with users refuses a certificate that names one
        await run(secure[0]);
        var limit = new TimeLimit(seconds: 5);                 // about a second on a dedicated machine
        var longestWrites = await limit.SampleAsync(async () =>
        {
            await using var load = new Load(nodes, _folder);
            await run("kubectl delete pod kvactors-1 && kubectl rollout status statefulset/kvactors");
            await run("kubectl rollout restart statefulset/kvactors && kubectl rollout status statefulset/kvactors");
            var node = (await run("kubectl get pod kvactors-0 -o jsonpath={.spec.nodeName}")).Trim();
            await run($"kubectl drain {node} --ignore-daemonsets");
            Assert.Contains(
                "TooManyRequests",
                await run($"kubectl drain $(kubectl get pod kvactors-1 -o jsonpath={{.spec.nodeName}}) --timeout=1s 2>&1 || echo TooManyRequests"),
                StringComparison.Ordinal);
            await run("kubectl rollout status statefulset/kvactors");
            var (written, slowest) = await load.EndAsync();
            output.WriteLine($"{written} writes, the slowest:\n{string.Join('\n', slowest)}");
            Assert.Equal(
                written,
                int.Parse(
                    await run("kubectl exec kvactors-2 -- etcdctl get load/ --prefix --keys-only | grep -c load/"),
                    System.Globalization.CultureInfo.InvariantCulture));
            await run("kubectl uncordon $(kubectl get nodes -o name) && kubectl exec kvactors-2 -- etcdctl del load/ --prefix");
            return slowest[0].Took;
        });

        Assert.True(nodes.Restarts == 0, string.Join('\n', nodes.RestartReports));
        await run(secure[1]);
        Assert.Contains("app", await run("kubectl exec kvactors-1 -- etcdctl user get alice"), StringComparison.Ordinal);
        limit.Check("the longest write of each round", longestWrites);
    });

    /// <summary>Scales from one member to three, five and back to one; then all pods are stopped and started again.</summary>
    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl")]
    public Task The_member_count_follows_the_replicas_and_survives_a_deleted_volume() => RunAsync(async (nodes, run) =>
    {
        await run($"""
            {CreateSecret}
            sed -i 's/replicas: 3/replicas: 1/' kvactors.yaml
            kubectl apply -f kvactors.yaml
            kubectl rollout status statefulset/kvactors
            {AsRoot(0)} put greeting hello
            """);
        await using (var clients = await JudgedClients.StartAsync(nodes, await run(ReadPassword)))
        {
            var scale = Manual.Commands("operating/kubernetes.md", "Scale")[0];
            Assert.Contains("--replicas=5", scale, StringComparison.Ordinal);
            foreach (var size in (int[])[3, 5])
            {
                await TimedAsync($"scaled to {size}", scale.Replace("--replicas=5", $"--replicas={size}", StringComparison.Ordinal) + Until(size));
            }

            await TimedAsync("volume replaced", ReplaceVolume() + Until(5));
            await TimedAsync(
                "scaled to 1",
                "kubectl scale statefulset/kvactors --replicas=1\nkubectl wait --for=delete --timeout=60s pod/kvactors-1 pod/kvactors-2 "
                + "pod/kvactors-3 pod/kvactors-4" + Until(1));
            await TimedAsync("scaled to 2, on the old volume", "kubectl scale statefulset/kvactors --replicas=2" + Until(2));
            await TimedAsync(
                "all gone and back",
                "kubectl scale statefulset/kvactors --replicas=0\nkubectl wait --for=delete --timeout=60s pod/kvactors-0 "
                + "pod/kvactors-1\nkubectl scale statefulset/kvactors --replicas=2\nkubectl rollout status statefulset/kvactors" + Until(2));
            output.WriteLine($"{await clients.JudgeAsync()} requests answered");
        }

        Assert.Equal("greeting\nhello\n", await run($"{AsRoot(1)} get greeting"));
        Assert.True(nodes.Restarts == 0, string.Join('\n', nodes.RestartReports));

        async Task TimedAsync(string what, string commands)
        {
            var began = Stopwatch.GetTimestamp();
            await run(commands);
            output.WriteLine($"{what}: {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s");
        }
    });

    /// <summary>A selector, a volume or a member's name that differed from the released manifest's would be refused, or lose the data.</summary>
    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "history")]
    public Task The_manifest_applies_over_that_of_the_latest_release() => RunAsync(async (nodes, run) =>
    {
        await run($"""
            git -C '{KvServer.Repository()}' show {ReleasedBuild.Latest}:build/kubernetes/kvactors.yaml | kubectl apply -f -
            kubectl rollout status statefulset/kvactors
            kubectl exec kvactors-0 -- etcdctl put greeting hello
            """);
        var members = await run("kubectl exec kvactors-0 -- etcdctl member list");

        await run(RemovePassword);
        var applied = await run("""sed 's/"kvactors:[^"]*"/"kvactors:next"/' kvactors.yaml | kubectl apply -f -""");
        await run("kubectl rollout status statefulset/kvactors");

        Assert.Contains("statefulset.apps/kvactors configured", applied, StringComparison.Ordinal);
        var created = applied.Split('\n').Where(static line => line.EndsWith("created", StringComparison.Ordinal));
        Assert.Equal(["networkpolicy.networking.k8s.io/kvactors created"], created);
        Assert.Equal(members, await run("kubectl exec kvactors-0 -- etcdctl member list"));
        Assert.Equal("greeting\nhello\n", await run("kubectl exec kvactors-2 -- etcdctl get greeting"));
        Assert.True(nodes.Restarts == 0, string.Join('\n', nodes.RestartReports));
    });

    private Task RunAsync(Func<KubeNodes, Func<string, Task<string>>, Task> test) => KubeCluster.RunAsync(_folder, test);

    /// <summary>Clients that write distinct keys at a steady rate to a ready member, and retry on another member if it stops.</summary>
    private sealed class Load : IAsyncDisposable
    {
        private readonly KubeNodes _nodes;
        private readonly HttpClient _http;
        private readonly CancellationTokenSource _over = new();
        private readonly ConcurrentBag<Write> _writes = [];
        private readonly Task _writers;

        public Load(KubeNodes nodes, string certificates)
        {
            _nodes = nodes;
            var authority = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(certificates, "ca.crt"));
            _http = new HttpClient(new SocketsHttpHandler
            {
                ConnectCallback = async (context, cancel) =>
                {
                    var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                    var address = _nodes.Ready("default").GetValueOrDefault(context.DnsEndPoint.Host.Split('.')[0])
                        ?? throw new HttpRequestException("it has no address");
                    await socket.ConnectAsync(address, context.DnsEndPoint.Port, cancel);
                    return new NetworkStream(socket, ownsSocket: true);
                },
                SslOptions = new SslClientAuthenticationOptions
                {
                    CertificateChainPolicy = new X509ChainPolicy
                    {
                        TrustMode = X509ChainTrustMode.CustomRootTrust,
                        CustomTrustStore = { authority },
                        RevocationMode = X509RevocationMode.NoCheck,
                    },
                    ClientCertificateContext = SslStreamCertificateContext.Create(
                        X509Certificate2.CreateFromPemFile(Path.Combine(certificates, "alice.crt"), Path.Combine(certificates, "alice.key")),
                        null, offline: true),
                },
            });
            _writers = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(() => WriteAsync(writer))));
        }

        /// <summary>Stops the load and returns the number of acknowledged writes and the slowest writes.</summary>
        public async Task<(int Written, IReadOnlyList<Write> Slowest)> EndAsync()
        {
            await _over.CancelAsync();
            await _writers;
            return (_writes.Count, [.. _writes.OrderByDescending(static write => write.Took).Take(8)]);
        }

        public async ValueTask DisposeAsync()
        {
            await _over.CancelAsync();
            await _writers;
            _http.Dispose();
            _over.Dispose();
        }

        private async Task WriteAsync(int writer)
        {
            using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / WritesEachSecond));
            for (var i = 0; !_over.IsCancellationRequested; i++)
            {
                var put = new JsonObject { ["key"] = Convert.ToBase64String(Encoding.ASCII.GetBytes($"load/{writer}/{i}")), ["value"] = "eA==" };
                var (began, at, tries) = (Stopwatch.GetTimestamp(), DateTime.UtcNow, new List<string>());
                while (!await PutAsync(put, writer + i + tries.Count, tries))
                {
                    if (Stopwatch.GetElapsedTime(began) > TimeSpan.FromSeconds(30))
                    {
                        throw new TimeoutException($"load/{writer}/{i} could not be written for 30 s");
                    }
                }

                _writes.Add(new Write(at, Stopwatch.GetElapsedTime(began), tries));
                await pace.WaitForNextTickAsync(CancellationToken.None);
            }
        }

        /// <summary>Makes one attempt, on the ready member that the attempt's number selects.</summary>
        private async Task<bool> PutAsync(JsonObject put, int choice, List<string> tries)
        {
            var ready = _nodes.Ready("default").Keys.Order(StringComparer.Ordinal).ToList();
            if (ready.Count == 0)
            {
                await Task.Yield();
                return false;
            }

            var (member, began) = (ready[choice % ready.Count], Stopwatch.GetTimestamp());
            try
            {
                using var answer = await _http.PostAsJsonAsync($"https://{member}.kvactors.default.svc:2379/v3/kv/put", put);
                tries.Add($"{member} {(int)answer.StatusCode} after {Stopwatch.GetElapsedTime(began).TotalMilliseconds:0} ms");
                return answer.IsSuccessStatusCode;
            }
            catch (Exception gone) when (gone is HttpRequestException or SocketException)
            {
                tries.Add($"{member} {gone.GetBaseException().Message} after {Stopwatch.GetElapsedTime(began).TotalMilliseconds:0} ms");
                return false;                                  // the member stopped: retry on another, which may repeat the write
            }
        }

        /// <summary>An acknowledged write: when it began, how long it took, and the answer of each member that was asked.</summary>
        public sealed record Write(DateTime At, TimeSpan Took, IReadOnlyList<string> Tries)
        {
            public override string ToString() => $"{At:HH:mm:ss.fff}  {Took.TotalMilliseconds:0} ms  {string.Join(", ", Tries.Take(6))}";
        }
    }
}
