using System.Security.Cryptography.X509Certificates;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Runs ZooKeeper's clients from Debian's packages against one process.</summary>
[SystemTier(Suite.Core)]
public sealed class ZooKeeperClientTests
{
    private const string Shell = "/usr/share/zookeeper/bin/zkCli.sh";
    private const string CClient = "/usr/lib/zookeeper/bin/cli_mt";

    [InteropFact("python:kazoo")]
    public async Task Kazoo_works_unchanged()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync();
        var result = await Command.RunAsync(Prerequisites.Python, [Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_recipes.py"), cluster.Hosts]);
        Assert.Equal("nodes, watch\ntransaction\nacl\ncounter, queue\nlock\n", result.Succeeded());
    }

    [InteropFact("curator")]
    public async Task Curators_recipes_work_unchanged()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(settings: CuratorRecipes.Settings);
        using var recipes = new CuratorRecipes(cluster, TimeSpan.FromSeconds(30));
        await recipes.WorkAsync();
        Assert.Contains(" 0 disconnections", await recipes.FinishAsync(), StringComparison.Ordinal);
    }

    [InteropFact(Shell, CClient)]
    public async Task The_shell_and_the_C_client_see_each_others_nodes()
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync();
        var shell = await Command.RunAsync("bash", [Shell, "-server", cluster.Hosts], """
            addWatch /app
            create /app hello
            create -s /app/job- first
            create -e /app/ephemeral
            create -c /container
            create -t 600000 /ttl
            set -v 7 /app refused
            get -s /app
            getAllChildrenNumber /app
            quit

            """);
        AssertPrinted(
            shell, "type:NodeCreated path:/app/ephemeral", "Created /app/job-0000000000", "Created /container", "Created /ttl",
            "version No is not valid : /app", "\nhello\n", "numChildren = 2", "\n2\n");

        AssertPrinted(await Command.RunAsync(CClient, ["--host", cluster.Hosts, "--cmd", "create /app/from-c"]), "rc = 0");
        AssertPrinted(await Command.RunAsync(CClient, ["--host", cluster.Hosts, "--cmd", "ls /app"]), "\tjob-0000000000\n", "\tfrom-c\n");
        AssertPrinted(await Command.RunAsync(CClient, ["--host", cluster.Hosts, "--cmd", "get /app"]), "value_len = 5\nhello\n");
        AssertPrinted(await Command.RunAsync("bash", [Shell, "-server", cluster.Hosts, "ls", "/app"]), "[from-c, job-0000000000]");
    }

    [InteropFact("jar:zookeeper", "jar:netty-codec")]
    public async Task The_Java_client_is_identified_by_its_certificate()
    {
        using var authority = new Certificates();
        var (cert, key) = authority.Make("server", "127.0.0.1", "localhost");
        await using var cluster = await ZooKeeperApiCluster.StartAsync(
            scheme: "https", flags: [$"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={authority.AuthorityFile}", "--client-cert-auth"]);
        AssertPrinted(
            await RunAsAsync("ann", "create /secret hidden auth::cdrwa\ngetAcl /secret\nget /secret\ncreate /shared visible x509:CN=bob:r"),
            "'x509,'CN=ann%2COU=Sales\\%2C Europe%2CO=Example\n: cdrwa", "\nhidden\n");         // the shell prints a comma as %2C
        AssertPrinted(
            await RunAsAsync("bob", "whoami\nget /secret\nget /shared\nset /shared changed"),
            "x509: CN=bob", "Insufficient permission : /secret", "\nvisible\n", "Insufficient permission : /shared");

        async Task<CommandResult> RunAsAsync(string user, string commands)
        {
            var subject = new X500DistinguishedName(user == "ann" ? "CN=ann, OU=\"Sales, Europe\", O=Example" : $"CN={user}");
            var (userCert, userKey) = authority.Make(user, subject);
            var both = Path.Combine(authority.Folder, $"{user}-both.pem");
            await File.WriteAllTextAsync(both, $"{await File.ReadAllTextAsync(userKey)}\n{await File.ReadAllTextAsync(userCert)}\n");
            return await Command.RunAsync(
                "java",
                [
                    .. Java.Options("zookeeper", "netty-codec", "netty-resolver", "netty-transport-native-unix-common"),
                    "-Dzookeeper.client.secure=true", "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
                    $"-Dzookeeper.ssl.keyStore.location={both}", $"-Dzookeeper.ssl.trustStore.location={authority.AuthorityFile}",
                    "org.apache.zookeeper.ZooKeeperMain", "-server", cluster.Hosts,
                ],
                $"{commands}\nquit\n");
        }
    }

    /// <summary>These programs print results to both streams, and their exit code is that of the last command.</summary>
    private static void AssertPrinted(CommandResult result, params string[] texts)
    {
        var printed = $"{result.Output}\n{result.Error}";
        Assert.All(texts, text => Assert.True(printed.Contains(text, StringComparison.Ordinal), printed));
    }
}
