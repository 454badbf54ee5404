using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Gateway.Hosting.Discovery;
using Kv.Gateway.Tests.Tls;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Hosting.Discovery;

/// <summary>Tests reading a StatefulSet. Kv.Interop tests the same against a real API server.</summary>
public sealed class StatefulSetReaderTests
{
    [Theory]
    [InlineData("""{ "spec": { "replicas": 5 }, "status": { "replicas": 3 } }""", 5, 0, 3)]
    [InlineData("""{ "spec": { "replicas": 0, "ordinals": { "start": 2 } } }""", 0, 2, 0)]
    public void The_pods_are_those_of_its_spec(string json, int replicas, int first, int pods) =>
        Assert.Equal(new WantedMembers(replicas) { Prefix = "kv-", First = first, Pods = pods }, StatefulSetReader.Parse("kv", Encoding.UTF8.GetBytes(json)));

    [Theory]
    [InlineData("[]")]
    [InlineData("""{ "kind": "Status" }""")]
    [InlineData("""{ "spec": {} }""")]                         // the members might read it as 1, and all but one would leave
    [InlineData("""{ "spec": { "replicas": "3" } }""")]
    [InlineData("""{ "spec": { "replicas": -1 } }""")]
    [InlineData("no json")]
    public void Anything_else_is_refused(string json) => Assert.ThrowsAny<JsonException>(() => StatefulSetReader.Parse("kv", Encoding.UTF8.GetBytes(json)));

    [Fact]
    public async Task An_intermediate_authority_is_enough_in_the_service_account()
    {
        using var root = new Certificates();
        using var intermediate = new Certificates(root);
        using var server = new OneAnswerServer(intermediate.Make("api", "127.0.0.1"));
        var answering = server.AnswerAsync("""{ "spec": { "replicas": 5 } }""");
        Assert.Equal(new WantedMembers(5) { Prefix = "kv-" }, await Reader(intermediate, server).ReadAsync("kv", CancellationToken.None));
        Assert.Equal("GET /apis/apps/v1/namespaces/default/statefulsets/kv HTTP/1.1", await answering);
    }

    [Theory]
    [InlineData(true, "127.0.0.2", "x509: certificate is valid for 127.0.0.2, not 127.0.0.1")]
    [InlineData(false, "127.0.0.1", "x509: certificate signed by unknown authority")]
    public async Task A_server_with_a_wrong_certificate_does_not_get_the_token(bool isTrusted, string address, string reason)
    {
        using var trusted = new Certificates();
        using var other = new Certificates();
        using var server = new OneAnswerServer((isTrusted ? trusted : other).Make("api", address));
        var answering = server.AnswerAsync("{}");
        var refused = await Assert.ThrowsAsync<IOException>(() => Reader(trusted, server).ReadAsync("kv", CancellationToken.None));
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        Assert.Null(await answering);
    }

    [Fact]
    public async Task Running_outside_a_pod_is_reported()
    {
        var reader = new StatefulSetReader("/nowhere", static _ => null);
        Assert.Contains(
            "does not run in a Kubernetes pod", (await Assert.ThrowsAsync<IOException>(() => reader.ReadAsync("kv", CancellationToken.None))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_pod_without_a_service_account_is_told_which_file_is_missing()
    {
        var reader = new StatefulSetReader("/nowhere", static name => name.EndsWith("PORT", StringComparison.Ordinal) ? "443" : "10.96.0.1");
        Assert.Contains(
            Path.GetFullPath("/nowhere/ca.crt"), (await Assert.ThrowsAnyAsync<IOException>(() => reader.ReadAsync("kv", CancellationToken.None))).Message,
            StringComparison.Ordinal);
    }

    private static StatefulSetReader Reader(Certificates authority, OneAnswerServer server)
    {
        File.Copy(authority.AuthorityFile, Path.Combine(authority.Folder, "ca.crt"));
        File.WriteAllText(Path.Combine(authority.Folder, "namespace"), "default");
        File.WriteAllText(Path.Combine(authority.Folder, "token"), "token");
        return new StatefulSetReader(authority.Folder, name => name.EndsWith("PORT", StringComparison.Ordinal) ? $"{server.Port}" : "127.0.0.1");
    }
}
