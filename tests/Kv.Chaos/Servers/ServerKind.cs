using Kv.Testing.Processes;

namespace Kv.Chaos.Servers;

/// <summary>The servers that can be tested. All take the same flags.</summary>
internal enum ServerKind
{
    /// <summary>This project's server.</summary>
    KvActors,

    /// <summary>etcd: shows that the harness and its checkers are right.</summary>
    Etcd,
}

/// <summary>The differences between the servers, and how each is started.</summary>
internal static class ServerKinds
{
    /// <summary>The program and its first arguments.</summary>
    /// <param name="kind">Whose.</param>
    /// <param name="build">Path of another build's Kv.Gateway.dll or native program. Defaults to this build.</param>
    public static string[] Start(this ServerKind kind, string? build) =>
        kind == ServerKind.Etcd ? ["etcd", "--logger=zap"] : Of(build ?? KvServer.Assembly());

    /// <summary>The command of a build: a Kv.Gateway.dll or a native program.</summary>
    public static string[] Of(string build) => [KvServer.HostOf(build), build];

    /// <summary>Whether a manual progress notification on a watch is reliable. etcd before 3.4.25 sends it ahead of events (etcd 15220).</summary>
    public static bool ProgressIsTrue(this ServerKind kind) => kind != ServerKind.Etcd;

    /// <summary>For the command line.</summary>
    public static ServerKind Parse(string name) => name switch
    {
        "kv" => ServerKind.KvActors,
        "etcd" => ServerKind.Etcd,
        _ => throw new ArgumentException($"'{name}' is neither 'kv' nor 'etcd'"),
    };
}
