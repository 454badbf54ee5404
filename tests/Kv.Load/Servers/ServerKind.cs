using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>A server program with its arguments.</summary>
/// <param name="Name">The name in the table of results.</param>
/// <param name="Program">The executable.</param>
/// <param name="Arguments">Arguments that precede etcd's flags.</param>
internal sealed record ServerKind(string Name, string Program, string[] Arguments)
{
    /// <summary>TLS and users.</summary>
    public ServerSecurity Security { get; init; } = ServerSecurity.None;

    /// <summary>Debian's etcd.</summary>
    public static ServerKind Etcd { get; } = new("etcd", "etcd", ["--logger=zap"]);

    /// <summary>The server that an option names: <c>etcd</c>, or the path of a <c>Kv.Gateway.dll</c> or a native program.</summary>
    public static ServerKind Of(string name, string option, ServerSecurity security) =>
        (option == "etcd" ? Etcd with { Name = name } : new ServerKind(name, KvServer.HostOf(option), [option])) with { Security = security };
}
