using System.Text;

namespace Kv.Interop.ZooKeeper;

/// <summary>Debian's ZooKeeper and this service, both new and with the same settings. Neither removes containers or TTL nodes during a test.</summary>
internal sealed class ServerPair : IAsyncDisposable
{
    private const string SuperLogin = "super:secret";

    private readonly ZooKeeperServer _theirs;
    private readonly ZooKeeperApiCluster _ours;
    private readonly (ReplyPrinter Theirs, ReplyPrinter Ours) _printers = (new(), new());

    private ServerPair(ZooKeeperServer theirs, ZooKeeperApiCluster ours) => (_theirs, _ours) = (theirs, ours);

    /// <summary>The request that lets a connection pass every ACL.</summary>
    public static Request BecomeSuper => Login(SuperLogin);

    public static Request Login(string login) => new(Opcode.Auth, 0, "digest", Encoding.UTF8.GetBytes(login));

    public static async Task<ServerPair> StartAsync()
    {
        var digest = Acl.Digest(SuperLogin);
        var theirs = ZooKeeperServer.StartAsync(
            $"-Dzookeeper.DigestAuthenticationProvider.superDigest={digest}", "-Dznode.container.checkIntervalMs=3600000");
        var ours = ZooKeeperApiCluster.StartAsync(settings: $"super-digest = \"{digest}\", sweep-interval = 1h");
        return new ServerPair(await theirs, await ours);
    }

    /// <summary>Prepares a session on each server, without connecting.</summary>
    public SessionPair NewSession() => new(new RecordedSession(_theirs.Port, _printers.Theirs), new RecordedSession(_ours.Ports[0], _printers.Ours));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _theirs.DisposeAsync();
        await _ours.DisposeAsync();
    }
}
