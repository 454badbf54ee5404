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

    /// <summary>Starts the member from that snapshot.</summary>
    /// <param name="losesData">Whether its data is deleted first, so that the restore cannot know the later counters.</param>
    public static async Task RestoreAsync(this KvServer server, bool losesData = true)
    {
        await server.KillAsync();
        if (losesData)
        {
            Directory.Delete(server.DataDir, recursive: true);
        }

        await server.RecoverAsync($"--restore-from={SnapshotOf(server)}");
        await server.LaunchAsync();
    }

    /// <summary>Runs <c>recover</c> for the stopped member.</summary>
    public static async Task RecoverAsync(this KvServer server, params string[] options)
    {
        string[] flags = [$"--data-dir={server.DataDir}", $"--name={server.Name}", $"--initial-advertise-peer-urls={server.PeerUrl}"];
        var recovered = await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "recover", "--yes", .. options, .. flags]);
        recovered.Succeeded();
    }

    private static string SnapshotOf(KvServer server) => Path.Combine(server.Scratch, "saved.db");
}
