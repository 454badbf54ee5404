using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;
using static Kv.Interop.KubeCluster;

namespace Kv.Interop.Helm;

/// <summary>The packaged chart and its commands in docs/operating/kubernetes.md, in a namespace with the restricted Pod Security Standard.</summary>
[Heavy]
[SystemTier(Suite.Kubernetes)]
public sealed class ChartTests(ITestOutputHelper output) : IDisposable
{
    private const string Page = "operating/kubernetes.md";
    private const string Rollout = "\nkubectl rollout status statefulset/kvactors";
    private const string StartNoPods = "kubectl cordon $(kubectl get nodes -o name)";
    private const string WaitForVolumes = "for i in 0 1 2; do kubectl wait --for=create pvc/data-kvactors-$i; done";
    private const string MountedSecret =
        """kubectl get statefulset kvactors -o jsonpath='{.spec.template.spec.volumes[?(@.name=="auth")].secret.secretName}'""";

    /// <summary>Release 0.5.0, whose chart sets no password by default.</summary>
    private const string OpenRelease = "51836c7d";

    private static readonly string _version = typeof(KvServer).Assembly.GetName().Version!.ToString(3);
    private static readonly string _install = $"helm install kvactors kvactors-{_version}.tgz";
    private static readonly string _upgradeWithDefaults = $"helm upgrade kvactors kvactors-{_version}.tgz";
    private static readonly string _upgrade = $"{_upgradeWithDefaults} --reuse-values";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-helm-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task The_data_survives_an_upgrade_scaling_a_lost_volume_and_a_reinstall() => WithChartAsync(async (nodes, run) =>
    {
        Assert.Contains("Phase:          Succeeded", await run(Manual.Commands(Page, "With Helm")[0]), StringComparison.Ordinal);
        Assert.Contains("user name is empty", await run("! kubectl exec kvactors-1 -- etcdctl get greeting 2>&1"), StringComparison.Ordinal);
        var password = await run(ReadPassword);
        await using (var clients = await JudgedClients.StartAsync(nodes, password))
        {
            var before = nodes.Ready("default");
            await run($"{_upgrade} --set image.tag=next --wait" + Rollout);
            var upgraded = nodes.Ready("default");
            Assert.Empty(before.Values.Intersect(upgraded.Values));

            await run($"{_upgrade} --set replicaCount=5" + Rollout + Until(5));
            await run($"{_upgrade} --set replicaCount=3\nkubectl wait --for=delete --timeout=120s pod/kvactors-3 pod/kvactors-4" + Until(3));
            Assert.Equal(upgraded, nodes.Ready("default"));        // scaling has restarted no other member

            await run(ReplaceVolume() + Until(3) + Rollout);
            await run("helm uninstall kvactors\nkubectl wait --for=delete --timeout=120s pod/kvactors-0 pod/kvactors-1 pod/kvactors-2");
            await run($"{_install} --wait" + Until(3) + "\nhelm test kvactors");
            output.WriteLine($"{await clients.JudgeAsync()} requests answered");
        }

        Assert.Equal("greeting\nhello\n", await run($"kubectl exec kvactors-1 -- etcdctl --user root:{password} get greeting"));
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task The_password_is_generated_once() => WithChartAsync(async (_, run) =>
    {
        await run(StartNoPods);
        var notes = await run(_install);
        var password = await run(ReadPassword);

        Assert.Matches("^[0-9a-zA-Z]{32}$", password);
        Assert.Contains("kubectl get secret kvactors-root", notes, StringComparison.Ordinal);
        Assert.DoesNotContain(password, notes, StringComparison.Ordinal);
        await run("kubectl get networkpolicy kvactors\n" + WaitForVolumes);
        string[] steps =
        [
            _upgrade, _upgradeWithDefaults, "helm rollback kvactors 1", $"helm uninstall kvactors --wait\n{_install}",
            $"kubectl delete statefulset kvactors --cascade=orphan\n{_upgradeWithDefaults}",
        ];
        foreach (var step in steps)
        {
            await run(step);
            Assert.Equal(password, await run(ReadPassword));
            Assert.Equal("kvactors-root", await run(MountedSecret));
        }

        await run("""kubectl patch secret kvactors-root --patch '{"stringData": {"password": "changed"}}'""");
        await run($"{_upgrade}\nhelm rollback kvactors 1");
        Assert.Equal("changed", await run(ReadPassword));

        await run("kubectl delete secret kvactors-root");
        Assert.Contains("the Secret kvactors-root is missing", await run($"! {_upgrade} 2>&1"), StringComparison.Ordinal);
        await run($"{_upgrade} --set auth.existingSecret=mine");
        Assert.Contains("Set auth.existingSecret=mine", await run($"! {_upgradeWithDefaults} --reset-values 2>&1"), StringComparison.Ordinal);
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm", "history")]
    public Task An_open_release_gets_a_password_only_on_request() => WithChartAsync(async (_, run) =>
    {
        await run($"{StartNoPods}\n{InstallOpenChart()}\n{WaitForVolumes}");
        string[] steps = [_upgrade, $"{_upgradeWithDefaults} --reset-values", $"kubectl delete statefulset kvactors --cascade=orphan\n{_upgradeWithDefaults}"];
        foreach (var step in steps)
        {
            Assert.Contains("every client has full access", await run(step), StringComparison.Ordinal);
            Assert.Empty(await run(MountedSecret));
            Assert.Empty(await run("kubectl get networkpolicies -o name"));
        }

        await run("helm uninstall kvactors --wait");
        Assert.Contains("Set auth.enabled=false", await run($"! {_install} 2>&1"), StringComparison.Ordinal);
        await run($"{_install} --set auth.enabled=false");
        Assert.Empty(await run(MountedSecret));

        await run($"{_upgrade} --set auth.enabled=true");
        Assert.Equal("kvactors-root", await run(MountedSecret));
        Assert.NotEmpty(await run(ReadPassword));
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task A_new_certificate_has_the_namespace_in_its_common_name_and_an_issued_one_keeps_its_name() => WithChartAsync(async (_, run) =>
    {
        // Helm needs no more of cert-manager than its kind of object.
        await run("""
            kubectl apply -f - <<END
            ---
            { apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: { name: certificates.cert-manager.io },
              spec: { group: cert-manager.io, scope: Namespaced, names: { kind: Certificate, plural: certificates }, versions: [
                { name: v1, served: true, storage: true,
                  schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }] } }
            END
            kubectl wait --for=condition=Established crd/certificates.cert-manager.io
            kubectl create secret generic kvactors-tls
            kubectl annotate secret kvactors-tls cert-manager.io/common-name=kvactors
            """);
        Task<string> CommonNameIn(string space) => run(
            $"{_install} --namespace {space} --dry-run=server --set tls.enabled=true,tls.issuerRef.name=ca | sed -n 's/^  commonName: \"\\(.*\\)\"/\\1/p'");

        Assert.Equal("kvactors.shop\n", await CommonNameIn("shop"));
        Assert.Matches("^kvactors\\.[0-9a-f]{11}$", await CommonNameIn(new string('n', 63)));
        Assert.Equal("kvactors\n", await CommonNameIn("default"));
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm", "history")]
    public Task An_open_release_with_tls_is_upgraded_one_pod_at_a_time_and_then_refuses_the_members_of_another_namespace() =>
        WithChartAsync(async (nodes, run) =>
        {
            Prerequisites.Require("openssl", "curl");
            var certificates = Manual.Commands(Page, "TLS and users")[0].Split("\nkubectl create secret generic kvactors-root")[0];
            await run($"""
                {certificates}
                mv kvactors.crt own.crt && mv kvactors.key own.key
                issue kvactors ",DNS:*.kvactors.other.svc,DNS:kvactors-client,DNS:localhost"
                {InstallOpenChart()} --wait --set tls.enabled=true,tls.existingSecret=kvactors-tls
                kubectl exec kvactors-0 -- etcdctl put greeting hello
                """);
            var before = nodes.Ready("default");

            await run($"{_upgrade} --wait{Rollout}");

            var after = nodes.Ready("default");
            Assert.Empty(before.Values.Intersect(after.Values));
            Assert.Equal("greeting\nhello\n", await run("kubectl exec kvactors-1 -- etcdctl get greeting"));
            var curl = $"curl -sSf --cacert ca.crt --resolve kvactors-client:2380:{after["kvactors-0"]} https://kvactors-client:2380/version";
            Assert.Contains("etcdserver", await run($"{curl} --cert own.crt --key own.key"), StringComparison.Ordinal);
            Assert.Empty(await run($"! {curl} --cert kvactors.crt --key kvactors.key"));
        });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task An_upgrade_that_would_lose_the_data_or_the_quorum_is_refused() => WithChartAsync(async (_, run) =>
    {
        await run($"{_install} --set auth.existingSecret=missing");        // so no pod starts
        await run(WaitForVolumes);
        (string Values, string Reason)[] changes =
        [
            ("fullnameOverride=other", "starts an empty cluster on new volumes"),
            ("tls.enabled=true,tls.existingSecret=mine", "tls.enabled must be false"),
            ("persistence.size=20Gi", "cannot change the volumes"),
            ("persistence.storageClass=fast", "cannot change the storage class"),
            ("replicaCount=1", "while kvactors-0 is not ready"),
        ];

        foreach (var (values, reason) in changes)
        {
            Assert.Contains(reason, await run($"! {_upgrade} --set {values} 2>&1"), StringComparison.Ordinal);
        }

        await run("kubectl scale statefulset/kvactors --replicas=0");
        Assert.Contains("volumes of 3 stopped members", await run($"! {_upgrade} --set replicaCount=1 2>&1"), StringComparison.Ordinal);
        await run("helm uninstall kvactors --wait");
        Assert.Contains("volumes of 3 stopped members", await run($"! {_install} --set replicaCount=1 2>&1"), StringComparison.Ordinal);
        var withTls = await run($"! {_install} --set tls.enabled=true,tls.existingSecret=mine 2>&1");
        Assert.Contains("tls.enabled must be false", withTls, StringComparison.Ordinal);
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task The_chart_continues_with_the_volumes_of_the_manifest() => WithChartAsync(async (_, run) =>
    {
        Prerequisites.Require("openssl");
        await run($"""
            {Manual.Commands(Page, "TLS and users")[0]}
            {Manual.Commands(Page, "TLS and users")[1]}
            {AsRoot(0)} put greeting hello
            kubectl annotate pvc --selector app.kubernetes.io/name=kvactors kvactors/tls=true
            kubectl delete -f kvactors-tls.yaml -f kvactors.yaml --cascade=foreground
            """);

        Assert.Contains("tls.enabled must be true", await run($"! {_install} 2>&1"), StringComparison.Ordinal);
        await run($"{_install} --wait --set tls.enabled=true,tls.existingSecret=kvactors-tls");
        Assert.Equal("greeting\nhello\n", await run($"{AsRoot(1)} get greeting"));
        Assert.Contains("app", await run($"{AsRoot(1)} user get alice"), StringComparison.Ordinal);
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task Members_serve_all_protocols_with_tls_and_a_password() => WithChartAsync(async (nodes, run) =>
    {
        Prerequisites.Require("openssl", "curl");
        var certificates = Manual.Commands(Page, "TLS and users")[0].Split("\nkubectl apply")[0];
        await run($"""
            {certificates}
            kubectl create secret generic root --from-literal=password='p$a ss'
            {_install} --wait --set tls.enabled=true,tls.existingSecret=kvactors-tls,tls.clientAuth=false,auth.existingSecret=root
            {_upgrade} --set consul.enabled=true,zookeeper.enabled=true,networkPolicy.enabled=true --set 'hocon=kv.limits.max-txn-ops = 1' --wait{Rollout}
            helm test kvactors
            """);

        const string Etcdctl = "kubectl exec kvactors-0 -- etcdctl";
        Assert.Equal("OK\n", await run($"{Etcdctl} --user 'root:p$a ss' put greeting hello"));
        Assert.Contains("Error: etcdserver: ", await run($"! {Etcdctl} get greeting 2>&1"), StringComparison.Ordinal);
        var tooLong = await run($"! printf '\\nput a 1\\nput b 2\\n\\n\\n' | {Etcdctl} --user 'root:p$a ss' txn 2>&1");
        Assert.Contains("too many operations", tooLong, StringComparison.Ordinal);

        var address = nodes.Ready("default")["kvactors-0"];
        var leader = await run($"curl -sSf --cacert ca.crt --resolve kvactors-client:8500:{address} https://kvactors-client:8500/v1/status/leader");
        Assert.Contains("kvactors-", leader, StringComparison.Ordinal);
        Assert.Equal("imok", await run($"printf ruok | openssl s_client -quiet -CAfile ca.crt -connect {address}:2181 || true"));
        var ports = await run("kubectl get service kvactors-client -o jsonpath='{range .spec.ports[*]}{.port}/{.protocol} {end}'");
        Assert.Equal("2379/TCP 8500/TCP 8600/TCP 8600/UDP 2181/TCP ", ports);
    });

    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task Members_that_lose_all_volumes_return_from_the_encrypted_backup() => WithChartAsync(async (nodes, run) =>
    {
        Prerequisites.Require(S3Server.Program, "openssl", "curl");
        await using var s3 = await S3Server.StartAsync();
        var credentials = string.Join(' ', s3.Variables.Select(static variable => $"--from-literal={variable.Key}={variable.Value}"));
        const string Target = $"s3://{S3Server.Bucket}/shop";
        const string Values = $"--wait --set backup.to={Target},backup.existingSecret=bucket,backup.keySecret=backup-keys";

        await run($"""
            kubectl create secret generic bucket {credentials}
            kubectl create secret generic backup-keys --from-literal=keys="$(openssl rand -base64 32)"
            {_install} --wait
            {AsRoot(0)} put greeting hello
            {_upgrade} {Values}{Rollout}
            """);
        var metrics = string.Join(' ', nodes.Ready("default").Values.Select(static address => $"http://{address}:2381/metrics"));
        await run($"""
            until curl -s {metrics} | grep '^kvactors_continuous_backup_verified_revision 2$'; do sleep 0.2; done
            helm uninstall kvactors
            kubectl delete pvc --selector app.kubernetes.io/name=kvactors
            {_install} {Values},flags.restore-from={Target}
            """);

        Assert.Equal("greeting\nhello\n", await run($"{AsRoot(1)} get greeting"));
    });

    /// <summary>The source is a real etcd with the Secret of Bitnami's chart. Without a kubelet, the pod's address replaces the forwarded port.</summary>
    [InteropFact("kube-apiserver", "kube-controller-manager", "kubectl", "etcdctl", "helm")]
    public Task The_steps_from_Bitnami_s_chart_keep_the_keys_and_the_password() => WithChartAsync(async (_, run) =>
    {
        Prerequisites.Require("etcd", "curl");
        await using var etcd = await EtcdServer.StartAsync();
        await run($"""
            kubectl create secret generic old-etcd --from-literal=etcd-root-password=s3cret
            export ETCDCTL_ENDPOINTS={etcd.Endpoint}
            etcdctl put greeting hello && etcdctl user add root:s3cret && etcdctl user grant-role root root && etcdctl auth enable
            """);
        var steps = Manual.Commands(Page, "From Bitnami's chart");

        await run(steps[0].Replace("old-etcd:2379", etcd.Endpoint, StringComparison.Ordinal));
        var address = await run("kubectl wait --for=create pod/kvactors-0 > /dev/null\n"
            + "kubectl wait --for=jsonpath={.status.podIP} pod/kvactors-0 -o jsonpath={.status.podIP}");
        var switchover = steps[1].Replace("kubectl port-forward", ": port-forward", StringComparison.Ordinal);
        await run(switchover.Replace("127.0.0.1:12379", $"{address}:2379", StringComparison.Ordinal));
        await run(steps[2]);

        Assert.Equal("greeting\nhello\n", await run("kubectl exec kvactors-1 -- etcdctl --user root:s3cret get greeting"));
        Assert.Equal("OK\n", await run("kubectl exec kvactors-1 -- etcdctl --user root:s3cret put greeting again"));
        Assert.Contains("user name is empty", await run("! kubectl exec kvactors-1 -- etcdctl get greeting 2>&1"), StringComparison.Ordinal);
        Assert.DoesNotContain("--take-over", await run("kubectl get pods -o json"), StringComparison.Ordinal);
    });

    /// <summary>Returns commands, the last of which takes further options.</summary>
    private static string InstallOpenChart() => $"""
        git -C '{KvServer.Repository()}' archive {OpenRelease} build/helm build/monitoring | tar x
        helm install kvactors build/helm/kvactors
        """;

    private Task WithChartAsync(Func<KubeNodes, Func<string, Task<string>>, Task> test) => KubeCluster.RunAsync(_folder, async (nodes, run) =>
    {
        await run($"""
            {KvServer.Repository()}/build/packaging/chart {_version} .
            kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
            """);
        await test(nodes, run);
        Assert.True(nodes.Restarts == 0, string.Join('\n', nodes.RestartReports));
    });
}
