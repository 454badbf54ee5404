using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants.Definitions;
using Kv.Gateway.Config;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.Tests.Auth;

/// <summary>The kinds of credentials that the clients of an <see cref="AccessHost"/> present.</summary>
public enum Proof
{
    /// <summary>Simple tokens, and SASL for ZooKeeper.</summary>
    Token,

    /// <summary>The same with JWTs, whose signature stays valid when their user is deleted.</summary>
    Jwt,

    /// <summary>Certificates, on the listeners that identify users by them.</summary>
    Certificate,
}

/// <summary>A member with all listeners, hosted as the service does it, whose tenant <c>a</c> has the markers in each kind of data.</summary>
/// <remarks>The user <c>b</c> is another tenant. The user <c>deleted</c> had the role root. Each password is the user's name.</remarks>
internal sealed partial class AccessHost : IAsyncDisposable
{
    public const string KeyMarker = "hiddenkey", ValueMarker = "hiddenvalue", Deleted = "deleted";

    private const string Hocon = """
        kv.auth.bcrypt-cost = 4
        kv.raft.election-timeout = 30s
        kv.zookeeper {
          max-session-timeout = 10m
          sasl-users = ["root:root", "b:b", "deleted:deleted"]
          four-letter-words = ["*", dump, wchc, wchp, crst, srst]
        }
        """;

    private readonly Dictionary<string, string> _variables = new() { ["unused"] = $"http://127.0.0.1:{FreePorts.Next()}" };
    private readonly MemberHost _member;
    private readonly GrpcChannel _channel;
    private string _deletedToken = "";

    private AccessHost(Proof proof, string server)
    {
        Proof = proof;
        var secure = proof == Proof.Certificate ? "https" : "http";
        Url = new Urls(Free("http"), Free(secure), Free("http"), Free(secure), Free("http"), Free("http"), Free(secure), Free(secure), Free("dns"));
        _variables["peer"] = Text(Url.Peer);
        var resolved = ConfigSources.Resolve([.. Flags(), $"--grpc-server={server}", .. ProofFlags()], new Dictionary<string, string>(), File.ReadAllText);
        Options = Assert.IsType<ConfigResult.Run>(resolved).Options;
        _member = new MemberHost(new MemberSetup(Options, new NodeHandle(), Metrics, NullLoggerProvider.Instance, NullLogger.Instance));
        _channel = GrpcChannel.ForAddress(Url.PlainGrpc);
        Client = new AccessClient(this);

        static Uri Free(string scheme) => new($"{scheme}://127.0.0.1:{FreePorts.Next()}");
    }

    public Proof Proof { get; }

    public Urls Url { get; }

    public KvServerOptions Options { get; }

    public Certificates Certificates { get; } = new();

    public AccessClient Client { get; }

    public KvNode Node => _member.Node;

    private NodeMetrics Metrics { get; } = new(new MetricsRegistry());

    private Api.Auth.AuthClient Auth => new(_channel);

    /// <summary>Starts a member, plants the markers and enables auth.</summary>
    public static async Task<AccessHost> StartAsync(Proof proof, string server)
    {
        var host = new AccessHost(proof, server);
        string[] hocon = [host.Options.HoconOverlay, host.Options.HoconText, "akka { loglevel = OFF, stdout-loglevel = OFF }"];
        await host._member.StartAsync(services => KvNode.StartAsync(hocon, host.Metrics, services));
        Assert.Null(await host._member.PublishAsync());
        await host._member.ServeAsync();
        await host.AddUsersAsync();
        await host.PlantAsync();
        await host.Auth.AuthEnableAsync(new AuthEnableRequest());
        host._deletedToken = await host.LogInAsync(Deleted);
        await host.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = Deleted }, await host.RootAsync());

        // A session has an owner only if it is created while auth is on.
        var session = await host.SendAsync(host.Url.Consul, "PUT /v1/session/create {'Name':'hiddenvalue','NodeChecks':[]}");
        host._variables["session"] = (string)session["ID"]!;
        return host;
    }

    /// <summary>Returns a new token, because each change of users outdates a JWT; null while auth is off.</summary>
    public async Task<string?> TokenOfAsync(string user)
    {
        if (!Node.PublishedState.Current.Auth.IsEnabled)
        {
            return null;
        }

        return user == Deleted ? _deletedToken : await LogInAsync(user);
    }

    public async Task DisableAuthAsync() => await Auth.AuthDisableAsync(new AuthDisableRequest(), await RootAsync());

    /// <summary>Replaces <c>$name</c> with its value, <c>&lt;text&gt;</c> with its base64, and single quotes with double ones.</summary>
    public string Fill(string template)
    {
        var filled = Variable.Replace(template, match => _variables[match.Groups[1].Value]);
        return Bytes.Replace(filled, static match => B(match.Groups[1].Value).ToBase64()).Replace('\'', '"');
    }

    /// <summary>Describes all that the table's requests could change. Records that the member writes in the background are left out.</summary>
    public string DescribeState()
    {
        var root = Node.PublishedState.Current;
        var keys = root.Kv.Range(new RangeQuery(KeyRange.All)).Value!.Kvs.ToArray()
            .Select(static kv => $"{Encoding.Latin1.GetString(kv.Key)} {kv.ModRevision} {Encoding.Latin1.GetString(kv.ReadValue().Span)}")
            .Where(static line => Planted.IsMatch(line) && !line.StartsWith("services/", StringComparison.Ordinal));
        var cluster = $"{root.Auth.IsEnabled} {root.Auth.Revision} {root.Tenants.Version} {root.Members.Count} {root.Alarms.All.Count()}";
        return string.Join('\n', keys.Append(cluster));
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        _channel.Dispose();
        await _member.DisposeAsync();
        Certificates.Dispose();
    }

    private static string Text(Uri url) => url.GetLeftPart(UriPartial.Authority);

    private string[] Flags()
    {
        var hocon = Path.Combine(Certificates.Folder, "member.conf");
        var dnsUser = Proof == Proof.Certificate ? Deleted : "";       // with certificates, DNS needs a user even while auth is off
        File.WriteAllText(hocon, $"{Hocon}\nkv.consul.dns-user = \"{dnsUser}\"");
        return
        [
            $"--hocon={hocon}", $"--data-dir={Path.Combine(Certificates.Folder, "data")}", "--unsafe-no-fsync", "--enable-v2",
            $"--listen-client-urls={Text(Url.PlainGrpc)},{Text(Url.Grpc)}", $"--advertise-client-urls={Text(Url.Grpc)}",
            $"--listen-client-http-urls={Text(Url.PlainHttp)},{Text(Url.Http)}", $"--listen-metrics-urls={Text(Url.Metrics)}",
            $"--listen-peer-urls={Text(Url.Peer)}", $"--initial-advertise-peer-urls={Text(Url.Peer)}", $"--initial-cluster=default={Text(Url.Peer)}",
            "--enable-consul", $"--listen-consul-urls={Text(Url.Consul)}", $"--listen-consul-dns={Url.Dns.Authority}",
            "--enable-zookeeper", $"--listen-zookeeper-urls={Text(Url.ZooKeeper)}",
        ];
    }

    private string[] ProofFlags()
    {
        if (Proof == Proof.Token)
        {
            return [];
        }

        var (cert, key) = Certificates.Make("member", "127.0.0.1");
        return Proof == Proof.Jwt
            ? [$"--auth-token=jwt,sign-method=HS256,priv-key={key},ttl=1h"]
            : [$"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={Certificates.AuthorityFile}", "--client-cert-auth"];
    }

    private async Task<string> LogInAsync(string user) => (await Auth.AuthenticateAsync(new AuthenticateRequest { Name = user, Password = user })).Token;

    private async Task<Metadata> RootAsync() => [new("token", await LogInAsync("root"))];

    private async Task AddUsersAsync()
    {
        foreach (var (role, prefix) in new[] { (KeyMarker, "c"), ("b", "b") })
        {
            var permission = new Permission { Key = B(prefix + "/"), RangeEnd = B(prefix + "0"), PermType = Permission.Types.Type.Readwrite };
            await Auth.RoleAddAsync(new AuthRoleAddRequest { Name = role });
            await Auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest { Name = role, Perm = permission });
        }

        foreach (var (user, role) in new[] { ("root", "root"), (Deleted, "root"), (KeyMarker, KeyMarker), ("b", "b") })
        {
            await Auth.UserAddAsync(new AuthUserAddRequest { Name = user, Password = user });
            await Auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = user, Role = role });
        }

        foreach (var (tenant, user) in new[] { ("a", KeyMarker), ("b", "b") })
        {
            var edit = new TenantEdit(TenantEdit.Add, tenant, [$"{tenant}/", $"consul/kv/{tenant}/"], [$"/{tenant}"], [user]);
            Assert.Null((await Node.Tenants.Editor.EditAsync(edit, user: "", CancellationToken.None)).Value!.Problem);
        }
    }

    private async Task PlantAsync()
    {
        var kv = new Api.KV.KVClient(_channel);
        await new Api.Lease.LeaseClient(_channel).LeaseGrantAsync(new LeaseGrantRequest { ID = 7, TTL = 3600 });
        await kv.PutAsync(new PutRequest { Key = B("a/hiddenkey"), Value = B(ValueMarker) });
        var elected = await kv.PutAsync(new PutRequest { Key = B("a/hiddenkey/7"), Value = B(ValueMarker), Lease = 7 });
        _variables["elected"] = elected.Header.Revision.ToString(CultureInfo.InvariantCulture);

        await SendAsync(Url.Http, "PUT /v2/keys/hiddenkey?value=hiddenvalue");
        await SendAsync(Url.Consul, "PUT /v1/kv/a/hiddenkey hiddenvalue");
        const string Check = "{'CheckID':'hiddenkey','TTL':'1h','Status':'passing'}";
        await SendAsync(Url.Consul, "PUT /v1/agent/service/register {'Name':'hiddenkey','Port':1,'Tags':['hiddenvalue'],'Check':" + Check + "}");
        foreach (var path in new[] { "/a", "/a/hiddenkey" })
        {
            Assert.Equal(Verdict.Served, (await Client.ZooKeeperAsync(Caller.Root, "Create", $"{path} {ValueMarker} 1 31 world anyone 0")).Verdict);
        }

        var preview = await SendAsync(Url.Http, "POST /v3/undo/preview {'prefixes':['<a/>'],'to':'1'}");
        _variables["plan"] = preview["result"]!["plan"]!.ToJsonString();
    }

    /// <summary>Returns the last line of the answer as JSON, or an empty object.</summary>
    private async Task<JsonNode> SendAsync(Uri listener, string request)
    {
        var answer = await Client.HttpAsync(Caller.Root, listener, Fill(request));
        Assert.True(answer.Verdict == Verdict.Served, $"{request}: {answer}");
        return JsonNode.Parse(answer.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault("{}"))!;
    }

    [GeneratedRegex(@"\$(\w+)")]
    private static partial Regex Variable { get; }

    [GeneratedRegex("<([^>]*)>")]
    private static partial Regex Bytes { get; }

    [GeneratedRegex("hidden|intruder")]
    private static partial Regex Planted { get; }

    /// <summary>The listeners. The client port also has plain URLs, because etcd's JSON API refuses certificates.</summary>
    internal sealed record Urls(Uri PlainGrpc, Uri Grpc, Uri PlainHttp, Uri Http, Uri Metrics, Uri Peer, Uri Consul, Uri ZooKeeper, Uri Dns);
}
