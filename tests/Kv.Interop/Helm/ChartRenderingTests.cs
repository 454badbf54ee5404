using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Helm;

/// <summary>Tests the chart through <c>helm template</c>, without a cluster.</summary>
[SystemTier(Suite.Kubernetes)]
public sealed class ChartRenderingTests : IDisposable
{
    private static readonly string _repository = KvServer.Repository();
    private static readonly string _chart = $"{_repository}/build/helm/kvactors";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-chart-").FullName;

    public ChartRenderingTests() => Prerequisites.Require("helm");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("replicaCount: 0", "there is no quorum")]
    [InlineData("replicaCount: 2", "two members lose the quorum")]
    [InlineData("persistence: { enabled: false }", "all data is lost")]
    [InlineData("persistence: { size: 1Gi }", "must be at least 7168Mi")]
    [InlineData("flags: { quota-backend-bytes: 8589934592 }", "must be at least 25600Mi")]
    [InlineData("resources: { limits: { memory: 2048m } }", "must be at least 128Mi")]
    [InlineData("tls: { enabled: true }", "needs either tls.existingSecret or tls.issuerRef.name")]
    [InlineData("tls: { existingSecret: mine }", "TLS cannot be turned on later")]
    [InlineData("backup: { to: /data/backup }", "is lost with its data")]
    [InlineData("podLabels: { app.kubernetes.io/name: other }", "the members find each other by it")]
    [InlineData("flags: { force-new-cluster: true }", "a cluster of its own")]
    [InlineData("flags: { data-dir: /tmp }", "the data must stay on the member's volume")]
    [InlineData("flags: { cluster-size: 3 }", "the voters must follow replicaCount")]
    [InlineData("extraEnv: [{ name: ETCD_UNSAFE_NO_FSYNC, value: 'true' }]", "would lose acknowledged writes")]
    [InlineData("extraEnv: [{ name: ETCD_INITIAL_CLUSTER_STATE, value: existing }]", "the members find each other")]
    [InlineData("hocon: 'kv.force-new-cluster = on'", "a cluster of its own")]
    [InlineData("extraVolumeMounts: [{ name: scratch, mountPath: /data/member }]", "would hide the member's data")]
    [InlineData("flags: { quota-backend-bytes: -1 }", "must be a number of bytes")]
    [InlineData("hocon: 'kv.store.quota-bytes = 8GiB'", "use flags.quota-backend-bytes")]
    [InlineData("extraEnv: [{ name: ETCD_QUOTA_BACKEND_BYTES, value: '8589934592' }]", "use flags.quota-backend-bytes")]
    [InlineData("flags: { backup-dir: /data }", "is lost with its data")]
    [InlineData("fullnameOverride: 1st", "cannot be the name of a Service")]
    [InlineData("tls: null", "missing property 'tls'")]
    [InlineData("replicas: 5", "replicas")]
    [InlineData("auth: { rootPassword: secret }", "rootPassword")]
    [InlineData("auth: { enabled: false, existingSecret: mine }", "auth.enabled is false")]
    [InlineData("flags: { take-over-from: 'http://old:2379' }", "no password can be generated")]
    public async Task A_dangerous_or_unknown_value_is_refused_with_its_reason(string values, string reason)
    {
        var rendered = await RenderAsync(values);

        Assert.Equal(1, rendered.ExitCode);
        Assert.Contains(reason, rendered.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{ persistence: { size: 30G }, flags: { quota-backend-bytes: 8589934592 } }", "\"--quota-backend-bytes=8589934592\"")]
    [InlineData("flags: { log-outputs: \"a: b\\n# c\" }", "\"--log-outputs=a: b\\n# c\"")]
    [InlineData("tls: { enabled: true, issuerRef: { name: mine } }", "\"*.orders-kvactors.shop.svc\"")]
    [InlineData("{ flags: null, podAnnotations: null, podLabels: null, hocon: null, tls: { issuerRef: null } }", "kind: StatefulSet")]
    [InlineData("flags: { force-new-cluster: null, unsafe-no-fsync: '', pre-vote: false }", "\"--pre-vote=false\"")]
    [InlineData("tls: { enabled: true, issuerRef: { name: mine } }", "_ALLOWED_HOSTNAME: \"orders-kvactors-0.orders-kvactors.shop.svc\"")]
    [InlineData("{}", "{ name: ETCD_ROOT_PASSWORD_FILE, value: /auth/password }")]
    [InlineData("{}", "secretKeyRef: { name: \"orders-kvactors-root\", key: \"password\" }")]
    [InlineData("{}", "kind: NetworkPolicy")]
    [InlineData("{}", "{ name: ETCD_AUTO_COMPACTION_DEFAULT, value: auto }")]
    [InlineData("{ auth: { enabled: false }, networkPolicy: { enabled: true } }", "- podSelector: {}")]
    [InlineData("auth: { existingSecret: mine, existingSecretKey: root }", "secretName: \"mine\", items: [{ key: \"root\"")]
    [InlineData("metrics: { podMonitor: true }", "kind: PodMonitor")]
    [InlineData("metrics: { prometheusRule: true }", "- alert: ")]
    public async Task A_value_reaches_its_object(string values, string expected)
    {
        var rendered = await RenderAsync(values);

        Assert.Contains(expected, rendered.Succeeded(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("extraEnv: [{ name: ETCD_AUTO_COMPACTION_MODE, value: revision }]", "--auto-compaction")]
    [InlineData("hocon: 'kv.compaction.auto-retention = 1'", "--auto-compaction")]
    [InlineData("flags: { auto-compaction-retention: '' }", "ETCD_AUTO_COMPACTION")]
    [InlineData("auth: { enabled: false }", "password")]
    [InlineData("auth: { enabled: false }", "NetworkPolicy")]
    [InlineData("networkPolicy: { enabled: false }", "NetworkPolicy")]
    [InlineData("extraEnv: [{ name: ETCD_ROOT_PASSWORD, value: mine }]", "ETCD_ROOT_PASSWORD_FILE")]
    [InlineData("{ tls: { enabled: true, existingSecret: a }, extraEnv: [{ name: ETCD_PEER_CERT_ALLOWED_CN, value: b }] }", "ALLOWED_HOSTNAME")]
    public async Task A_value_replaces_a_default(string values, string absent)
    {
        var rendered = await RenderAsync(values);

        Assert.DoesNotContain(absent, rendered.Succeeded(), StringComparison.Ordinal);
    }

    /// <summary>Argo CD renders the chart at each sync, and would change a generated password.</summary>
    [Fact]
    public async Task Without_a_cluster_no_password_is_generated()
    {
        var rendered = await RenderAsync("auth: { enabled: true }");

        Assert.DoesNotContain("kind: Secret", rendered.Succeeded(), StringComparison.Ordinal);
        Assert.Contains("secretName: \"orders-kvactors-root\"", rendered.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_cluster_the_only_hook_is_the_test()
    {
        var rendered = await RenderAsync("{}", "--skip-tests");

        Assert.DoesNotContain("helm.sh/hook", rendered.Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_package_works_as_two_subcharts_of_one_parent()
    {
        var printed = await Manual.RunAsync(
            $$"""
            {{_repository}}/build/packaging/chart 1.2.3-rc.1 parent/charts
            helm lint --strict parent/charts/kvactors-1.2.3-rc.1.tgz
            cat > parent/Chart.yaml <<END
            { apiVersion: v2, name: parent, version: 1.0.0, dependencies: [
              { name: kvactors, version: 1.2.3-rc.1, alias: etcd, condition: etcd.enabled }, { name: kvactors, version: 1.2.3-rc.1, alias: locks }] }
            END
            helm template shop parent --set global.any=1,etcd.enabled=true,etcd.metrics.prometheusRule=true,locks.replicaCount=5
            """,
            _folder);

        string[] expected = ["statefulset/shop-etcd ", "statefulset/shop-locks ", "replicas: 3", "replicas: 5", "\"kvactors:1.2.3-rc.1\"", "- alert: "];
        Assert.All(expected, text => Assert.Contains(text, printed, StringComparison.Ordinal));
    }

    /// <summary>If this fails, run build/helm/manifests.</summary>
    [Fact]
    public async Task The_manifests_are_generated_from_the_chart() =>
        Assert.Empty(await Manual.RunAsync($"{_repository}/build/helm/manifests .\ndiff -r . {_repository}/build/kubernetes >&2", _folder));

    [Fact]
    public async Task The_chart_has_the_version_of_the_sources()
    {
        var version = typeof(KvServer).Assembly.GetName().Version!.ToString(3);
        var chart = await File.ReadAllTextAsync($"{_chart}/Chart.yaml", TestContext.Current.CancellationToken);

        Assert.Contains($"\nversion: {version}\nappVersion: \"{version}\"\n", chart, StringComparison.Ordinal);
    }

    private static Task<CommandResult> RenderAsync(string values, params string[] options) =>
        Command.RunAsync("helm", ["template", "orders", _chart, "--namespace=shop", "--values=-", .. options], values);
}
