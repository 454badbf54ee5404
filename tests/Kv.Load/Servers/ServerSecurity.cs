using System.Net.Security;
using System.Text;
using Google.Protobuf;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Load.Http2;
using Kv.Load.Workloads;
using Kv.Testing;

namespace Kv.Load.Servers;

/// <summary>The TLS and auth setup that all servers under test share: certificates, flags and client credentials.</summary>
internal sealed class ServerSecurity : IDisposable
{
    private const string Auth = "/etcdserverpb.Auth/", User = "load", Root = "root";
    private readonly SecurityKinds _kinds;
    private readonly Certificates? _certificates;

    /// <summary>Makes the certificates that the kinds need.</summary>
    public ServerSecurity(SecurityKinds kinds)
    {
        _kinds = kinds;
        if ((kinds & (SecurityKinds.Tls | SecurityKinds.Certificates)) == 0)
        {
            return;
        }

        _certificates = new Certificates();
        var server = _certificates.Make("server", "127.0.0.1");
        Flags = [$"--cert-file={server.Cert}", $"--key-file={server.Key}"];
        var client = _certificates.Make(User);
        var tls = _certificates.ForClient((kinds & SecurityKinds.Certificates) != 0 ? client : null);
        (tls.TargetHost, tls.ApplicationProtocols, tls.AllowTlsResume) = ("127.0.0.1", [SslApplicationProtocol.Http2], false);
        if ((kinds & SecurityKinds.Certificates) != 0)
        {
            Flags = [.. Flags, $"--trusted-ca-file={_certificates.AuthorityFile}", "--client-cert-auth"];
        }

        Access = new ClientAccess(tls, null) { Files = (_certificates.AuthorityFile, client.Cert, client.Key) };
    }

    /// <summary>Neither TLS nor users.</summary>
    public static ServerSecurity None { get; } = new(SecurityKinds.None);

    /// <summary>For the table's title: empty, or such as <c>with tls, users; </c>.</summary>
    public string Title => _kinds == SecurityKinds.None ? "" : $"with {_kinds.ToString().ToLowerInvariant()}; ";

    /// <summary>The servers' flags.</summary>
    public IReadOnlyList<string> Flags { get; } = [];

    /// <summary>Scheme of the client URLs.</summary>
    public string Scheme => _certificates is null ? "http" : "https";

    /// <summary>Client options for a server without users.</summary>
    public ClientAccess Access { get; } = ClientAccess.Open;

    /// <summary>If users are requested: adds a user who may read and write all keys, enables auth, and logs in as that user.</summary>
    /// <returns>The client options to use from then on.</returns>
    public async Task<ClientAccess> EnableUsersAsync(Target server)
    {
        if ((_kinds & SecurityKinds.Users) == 0)
        {
            return Access;
        }

        using var connection = await GrpcConnection.ConnectAsync(server.Client, Access);
        var all = new Permission { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), PermType = Permission.Types.Type.Readwrite };
        foreach (var (method, request) in (((string, IMessage)[])
        [
            ("UserAdd", new AuthUserAddRequest { Name = Root, Password = Root }),
            ("UserGrantRole", new AuthUserGrantRoleRequest { User = Root, Role = Root }),
            ("UserAdd", new AuthUserAddRequest { Name = User, Password = User }),
            ("RoleAdd", new AuthRoleAddRequest { Name = User }),
            ("RoleGrantPermission", new AuthRoleGrantPermissionRequest { Name = User, Perm = all }),
            ("UserGrantRole", new AuthUserGrantRoleRequest { User = User, Role = User }),
            ("AuthEnable", new AuthEnableRequest()),
        ]))
        {
            await UnaryCall.CallAsync(connection, Auth + method, request.ToByteArray());
        }

        var login = await UnaryCall.CallAsync(connection, Auth + "Authenticate", new AuthenticateRequest { Name = User, Password = User }.ToByteArray());
        return Access with { Token = Encoding.UTF8.GetString(ProtoFields.Find(login, 2)) };
    }

    /// <inheritdoc/>
    public void Dispose() => _certificates?.Dispose();
}
