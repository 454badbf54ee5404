using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>A server that this program starts and stops: one process, or the members of a cluster.</summary>
/// <param name="kind">The program.</param>
internal abstract class StartedServer(ServerKind kind) : Target, IDisposable
{
    private ClientAccess? _access;

    /// <inheritdoc/>
    public override string Name => kind.Name;

    /// <inheritdoc/>
    public override ClientAccess Access => _access ?? kind.Security.Access;

    /// <summary>Starts a server in an empty folder below <paramref name="root"/> and waits until it is ready.</summary>
    /// <param name="kind">The program.</param>
    /// <param name="root">The parent of its folder.</param>
    /// <param name="members">Number of members.</param>
    /// <exception cref="InvalidOperationException">It ended, or did not answer within a minute.</exception>
    public static async Task<StartedServer> StartAsync(ServerKind kind, string root, int members)
    {
        var folder = Directory.CreateDirectory(Path.Combine(root, $"kv-load-{Guid.NewGuid():N}")).FullName;
        StartedServer server = members == 1
            ? new ServerProcess(kind, KvServer.PrepareAlone(folder))
            : new ServerCluster(kind, folder, new ProcessCluster(members, folder: folder));
        try
        {
            await server.SecureAsync();
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>Kills the server and starts it again, with or without its data. Call <see cref="WaitReadyAsync"/> to wait for it.</summary>
    public abstract Task RelaunchAsync(bool empty);

    /// <summary>Waits until the server is ready.</summary>
    /// <exception cref="InvalidOperationException">It ended, or did not answer within a minute.</exception>
    public abstract Task WaitReadyAsync();

    /// <summary>Waits until a new server is ready, and enables auth if users are requested.</summary>
    public async Task SecureAsync()
    {
        _access = null;
        await WaitReadyAsync();
        _access = await kind.Security.EnableUsersAsync(this);
    }

    /// <inheritdoc/>
    public abstract void Dispose();
}
