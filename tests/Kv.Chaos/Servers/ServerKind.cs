namespace Kv.Chaos.Servers;

/// <summary>The servers that can be tested. All take the same flags.</summary>
internal enum ServerKind
{
    /// <summary>This project's server.</summary>
    KvActors,

    /// <summary>etcd: shows that the harness and its checkers are right.</summary>
    Etcd,
}

/// <summary>The differences between the servers.</summary>
internal static class ServerKinds
{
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
