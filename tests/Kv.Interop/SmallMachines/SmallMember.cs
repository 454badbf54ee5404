using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>A member with all three protocols and the default settings, under a memory limit of 256 MiB.</summary>
internal sealed class SmallMember : IAsyncDisposable
{
    public const int Mebibytes = 256;

    /// <summary>The setting for a test that fills the store with history, or compacts it itself. With ZooKeeper's port, the default would shorten it.</summary>
    public const string KeepsHistory = "kv.compaction.auto-retention = 0";

    private readonly MemoryLimit _limit = new(Mebibytes);

    public SmallMember(bool hasBackup = false, string hocon = "")
    {
        Server = KvServer.PrepareUnder(_limit.Launcher, "default");
        string[] backup = hasBackup ? [$"--backup-to={Directory.CreateDirectory($"{Server.Scratch}/backup").FullName}"] : [];
        var settings = Path.Combine(Server.Scratch, "small.conf");
        File.WriteAllText(settings, hocon);
        Server.UseFlags(
        [
            $"--hocon={settings}",
            "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{ZooKeeperPort}", $"--listen-metrics-urls=http://127.0.0.1:{MetricsPort}",
            "--enable-consul", $"--listen-consul-urls=http://127.0.0.1:{ConsulPort}", $"--listen-consul-dns=127.0.0.1:{FreePorts.Next()}", .. backup,
        ]);
    }

    /// <summary>Nine tenths of the keys of <see cref="StoreClient"/> that fit into the program under test.</summary>
    public static int NearlyAllKeys => IsNative ? 370_000 : 305_000;

    /// <summary>The build for the .NET runtime has a lower heap limit.</summary>
    private static bool IsNative => Path.GetExtension(KvServer.Assembly()) != ".dll";

    public KvServer Server { get; }

    public int ZooKeeperPort { get; } = FreePorts.Next();

    public int ConsulPort { get; } = FreePorts.Next();

    public int MetricsPort { get; } = FreePorts.Next();

    /// <summary>Fails if a member has exited by itself, or has run out of memory for any piece of work.</summary>
    public static void AssertSurvived(KvServer server)
    {
        string[] signs = ["OutOfMemory", "Insufficient memory"];
        var failure = server.Log.Split('\n').FirstOrDefault(line => signs.Any(sign => line.Contains(sign, StringComparison.Ordinal)));
        Assert.True(failure is null, failure);
        Assert.True(!server.UnexpectedExits.Any(), $"{string.Concat(server.UnexpectedExits)}\n{server.LogTail(10)}");
    }

    public async Task KillAndRestartAsync()
    {
        await Server.KillAsync();
        await Server.LaunchAsync();
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            AssertSurvived(Server);
        }
        finally
        {
            await Server.DisposeAsync();
            _limit.Dispose();
        }
    }
}
