using System.Text;
using System.Text.Json.Nodes;
using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;
using Kv.Testing.Processes;

namespace Kv.Load.Tenants;

/// <summary>Three members with authentication, and teams that each have a user and the prefix <c>NAME/</c>.</summary>
internal sealed class SharedCluster : IDisposable
{
    private readonly HttpClient _http;

    private SharedCluster(ServerKind kind, string folder)
    {
        var hocon = Path.Combine(folder, "shared.conf");
        File.WriteAllText(hocon, $"kv.zookeeper.super-digest = \"{NodeWriter.SuperDigest}\"");
        var members = new ProcessCluster(3, folder: folder);
        for (var i = 0; i < members.Count; i++)
        {
            members[i].Launcher = ["env", $"ETCD_LISTEN_ZOOKEEPER_URLS=http://127.0.0.1:{ZooKeeperPorts[i]}"];
        }

        string[] flags = ["--bcrypt-cost=4", "--auth-token-ttl=3600", "--quota-backend-bytes=8000000000", "--enable-zookeeper", $"--hocon={hocon}"];
        Server = new ServerCluster(kind with { Arguments = [.. flags, "--auto-compaction-retention=1h"] }, folder, members);
        _http = new HttpClient { BaseAddress = new Uri($"{members[0].Url}/v3/") };
    }

    public ServerCluster Server { get; }

    public int[] ZooKeeperPorts { get; } = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];

    /// <param name="hasTenants">Whether the teams are tenants, or only have permissions.</param>
    public static async Task<SharedCluster> StartAsync(ServerKind kind, string dataRoot, IEnumerable<string> teams, bool hasTenants)
    {
        var cluster = new SharedCluster(kind, Directory.CreateDirectory(Path.Combine(dataRoot, $"kv-load-{Guid.NewGuid():N}")).FullName);
        try
        {
            await cluster.Server.WaitReadyAsync();
            foreach (var team in teams)
            {
                await cluster.AddAsync(team, hasTenants);
            }

            await cluster.CallAsync("auth/user/add", new { name = "root", password = "root" });
            await cluster.CallAsync("auth/user/grant", new { user = "root", role = "root" });
            await cluster.CallAsync("auth/enable", new { });
            cluster._http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", await cluster.LogInAsync("root"));
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>Opens a connection for each user, to the members in turn.</summary>
    public async Task<Connections> ConnectAsync(params IEnumerable<string> users)
    {
        var connections = await Connections.OpenAsync(Server, 0);
        foreach (var user in users)
        {
            var member = Server.Clients[connections.Count % Server.Clients.Count];
            connections.Add(await GrpcConnection.ConnectAsync(member, new ClientAccess(null, await LogInAsync(user))));
        }

        return connections;
    }

    /// <summary>Makes a call of the JSON API as root.</summary>
    public async Task<JsonNode> CallAsync(string path, object request)
    {
        using var response = await _http.PostAsJsonAsync(path, request);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new IOException($"{path} failed: {text}");
    }

    public void Dispose()
    {
        _http.Dispose();
        Server.Dispose();
    }

    private async Task<string> LogInAsync(string user) => (string)(await CallAsync("auth/authenticate", new { name = user, password = user }))["token"]!;

    private async Task AddAsync(string name, bool isTenant)
    {
        await CallAsync("auth/user/add", new { name, password = name });
        if (isTenant)
        {
            string[] prefixes = [$"{name}/"], subtrees = [$"/{name}"], users = [name];
            await CallAsync("tenant/edit", new { action = "add", name, prefixes, subtrees, users, quotaBytes = 6L << 30 });
            return;
        }

        var perm = new { permType = "READWRITE", key = Encoding.UTF8.GetBytes($"{name}/"), range_end = Encoding.UTF8.GetBytes($"{name}0") };
        await CallAsync("auth/role/add", new { name });
        await CallAsync("auth/role/grant", new { name, perm });
        await CallAsync("auth/user/grant", new { user = name, role = name });
    }
}
