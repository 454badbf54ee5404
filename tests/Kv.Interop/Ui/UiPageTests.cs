using System.Text.Json;
using Kv.Interop.Sites;
using Kv.Interop.Tenants;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.Ui;

/// <summary>Tests the web UI in Chromium. Each script in this folder performs a user's actions in one browser session.</summary>
[Heavy]
[SystemTier(Suite.Browser)]
public sealed class UiPageTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(8);
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-ui-").FullName;
    private readonly string _consulUrl = Free();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("chromium", "etcdctl")]
    public async Task The_web_ui_works_with_three_members()
    {
        KvServer[] members = [KvServer.Prepare("a"), KvServer.Prepare("b"), KvServer.Prepare("c")];
        var cluster = string.Join(',', members.Select(static member => $"{member.Name}={member.PeerUrl}"));
        try
        {
            foreach (var member in members)
            {
                member.UseFlags([.. Flags(member.Name, member == members[0] ? _consulUrl : Free()), $"--initial-cluster={cluster}"]);
            }

            await Task.WhenAll(members.Select(static member => member.LaunchAsync()));
            await VisitAsync("three", members);
        }
        finally
        {
            foreach (var member in members)
            {
                await member.DisposeAsync();
            }
        }
    }

    [InteropFact("chromium", "etcdctl")]
    public async Task The_web_ui_works_with_one_member_tls_and_users()
    {
        using var authority = new Certificates();
        var (cert, key) = authority.Make("member", DateTimeOffset.UtcNow.AddDays(20), "127.0.0.1");
        await using var server = await KvServer.StartAsync([.. Flags("default", _consulUrl), $"--cert-file={cert}", $"--key-file={key}"]);
        await VisitAsync("one", [server]);
    }

    [InteropFact("chromium")]
    public async Task A_client_certificate_logs_the_user_in()
    {
        using var authority = new Certificates();
        var (cert, key) = authority.Make("member", DateTimeOffset.UtcNow.AddDays(20), "127.0.0.1");
        await using var server = await KvServer.StartAsync(
            $"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={authority.AuthorityFile}", "--client-cert-auth");
        var (root, alice) = (authority.Make("root"), authority.Make("alice"));
        (await Command.RunAsync("node", [Script("certificate.js"), server.Url, root.Cert, root.Key, alice.Cert, alice.Key])).Succeeded();
    }

    [InteropFact("chromium")]
    public async Task The_web_ui_shows_ZooKeepers_tree()
    {
        var port = FreePorts.Next();
        await using var server = await KvServer.StartAsync("--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{port}");
        (await Command.RunAsync("node", [Script("zookeeper.js"), server.Url, $"{port}"], limit: _patience)).Succeeded();
    }

    [InteropFact("chromium", "etcdctl")]
    public async Task The_web_ui_shows_the_lag_of_a_replica()
    {
        await using var cluster = new SiteCluster("1112");
        await cluster.StartVotersAsync(static _ => []);
        await cluster.AddAsync('a', 'd', "--replica");
        (await Command.RunAsync("node", [Script("replica.js"), cluster['a'].Url], limit: _patience)).Succeeded();
    }

    [InteropFact("chromium", "etcdctl")]
    public async Task The_web_ui_shows_tenants()
    {
        await using var server = await KvServer.StartAsync();
        await server.RunAsync("""
            kvactors tenant add shop --prefix '<img src=x>/' --quota 1GiB --history 1h
            kvactors tenant add web --prefix consul/kv/web/ --quota 100
            etcdctl put consul/kv/web/k 1; etcdctl put consul/kv/web/k 2
            """);
        (await Command.RunAsync("node", [Script("tenants.js"), server.Url], limit: _patience)).Succeeded();
    }

    [InteropFact("chromium", "etcdctl")]
    public async Task The_page_forgets_a_user_whose_session_has_ended()
    {
        await using var server = await KvServer.StartAsync("--bcrypt-cost=4");
        await server.RunAsync("""
            etcdctl put payroll/all payroll-value; etcdctl put app/own mine
            for name in root alice hidden-user; do etcdctl user add $name:$name; done
            etcdctl role add hidden-role; etcdctl role add app
            etcdctl role grant-permission app --prefix=true read app/; etcdctl user grant-role alice app
            etcdctl auth enable
            """);
        (await Command.RunAsync("node", [Script("sessions.js"), server.Url], limit: _patience)).Succeeded();
    }

    private async Task VisitAsync(string plan, KvServer[] members)
    {
        var setting = JsonSerializer.Serialize(new
        {
            plan,
            url = members[0].Url,
            consulUrl = _consulUrl,
            members = members.Select(static member => new { name = member.Name, pid = member.Id, url = member.Url }),
            spare = new { peerUrl = Free(), clientUrl = Free(), folder = _folder, command = $"{KvServer.Host} {KvServer.Assembly()}" },
        });
        var result = await Command.RunAsync("node", [Script("page.js"), setting], limit: _patience);
        TestContext.Current.TestOutputHelper?.WriteLine(result.Output);
        result.Succeeded();
    }

    private string[] Flags(string member, string consulUrl) =>
    [
        "--bcrypt-cost=4", "--max-txn-ops=20000", $"--audit-log-path={_folder}/audit-{member}.log",
        "--enable-consul", $"--listen-consul-urls={consulUrl}", "--listen-consul-dns=",
    ];

    private static string Free() => $"http://127.0.0.1:{FreePorts.Next()}";

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Ui", name);
}
