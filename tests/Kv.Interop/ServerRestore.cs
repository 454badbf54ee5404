using Kv.Testing.Processes;

namespace Kv.Interop;

/// <summary>Saves and restores a single member as an operator does.</summary>
internal static class ServerRestore
{
    /// <summary>Saves a snapshot, and then restarts the member twice, so that the snapshot is older than the last elections.</summary>
    public static async Task SaveAndRestartAsync(this KvServer server)
    {
        var saved = await Command.RunAsync("etcdctl", ["--endpoints", server.Endpoint, "snapshot", "save", SnapshotOf(server)]);
        saved.Succeeded();
        for (var i = 0; i < 2; i++)
        {
            await server.KillAsync();
            await server.LaunchAsync();
        }
    }

    /// <summary>Deletes the member's data, and starts it from that snapshot.</summary>
    public static async Task RestoreAsync(this KvServer server)
    {
        await server.KillAsync();
        Directory.Delete(server.DataDir, recursive: true);
        string[] flags = [$"--data-dir={server.DataDir}", $"--name={server.Name}", $"--initial-advertise-peer-urls={server.PeerUrl}"];
        var restored = await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "recover", "--yes", $"--restore-from={SnapshotOf(server)}", .. flags]);
        restored.Succeeded();
        await server.LaunchAsync();
    }

    private static string SnapshotOf(KvServer server) => Path.Combine(server.Scratch, "saved.db");
}
