using Kv.Testing.Processes;

namespace Kv.Client.Tests;

/// <summary>Starts processes of either <see cref="ServerKind"/>.</summary>
internal static class Server
{
    /// <summary>Starts a single member, and waits until it is ready.</summary>
    public static Task<KvServer> StartAsync(ServerKind kind, params string[] flags) => KvServer.StartBuildAsync(BuildOf(kind), flags);

    /// <summary>Starts three members that can be cut off from each other, and waits until they are ready.</summary>
    public static Task<ProcessCluster> StartClusterAsync(ServerKind kind)
    {
        var cluster = new ProcessCluster(3, hasProxies: true, member =>
        {
            member.Build = BuildOf(kind);
            member.UseFlags("--pre-vote");
        });
        return cluster.StartAsync();
    }

    /// <summary>Pauses a member with SIGSTOP. Returns the action that resumes it.</summary>
    /// <remarks>An etcd is restarted instead: a resumed leader of etcd sometimes revokes all leases that have expired by its own outdated deadlines.</remarks>
    public static Func<Task> Pause(KvServer member)
    {
        member.Pause();
        return async () =>
        {
            if (member.IsEtcd)
            {
                await member.KillAsync();
                member.EnsureStarted();
            }

            member.Resume();
        };
    }

    private static string? BuildOf(ServerKind kind)
    {
        if (kind == ServerKind.KvActors)
        {
            return null;
        }

        Prerequisites.Require(KvServer.Etcd);
        return KvServer.Etcd;
    }
}
