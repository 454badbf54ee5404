using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>A server program with its arguments.</summary>
/// <param name="Name">The name in the table of results.</param>
/// <param name="Build"><c>etcd</c>, or the path of a <c>Kv.Gateway.dll</c> or a native program.</param>
/// <param name="Arguments">Additional flags.</param>
internal sealed record ServerKind(string Name, string Build, string[] Arguments)
{
    /// <summary>TLS and users.</summary>
    public ServerSecurity Security { get; init; } = ServerSecurity.None;

    /// <summary>A command prefix that replaces itself with the server.</summary>
    public string[] Launcher { get; init; } = [];

    /// <summary>Debian's etcd.</summary>
    public static ServerKind Etcd { get; } = new("etcd", KvServer.Etcd, []);

    /// <summary>The server that an option names, as <see cref="Build"/>.</summary>
    public static ServerKind Of(string name, string option, ServerSecurity security) => new(name, option, []) { Security = security };
}
