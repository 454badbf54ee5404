using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Peers;

/// <summary>Operates a <see cref="PeerCluster"/> with authentication, as its administrator.</summary>
internal static class ProtectedCluster
{
    public const string Password = "the root password";

    private static readonly string[] _names = ["a", "b", "c"];

    /// <summary>Starts a, b and c without a password in their settings, and enables authentication.</summary>
    public static async Task ProtectAsync(this PeerCluster cluster, params string[] flags)
    {
        await Task.WhenAll(_names.Select(async name => await PublishAsync(await cluster.StartAsync(name, flags))));
        await cluster.EnableAuthenticationAsync();
    }

    public static async Task EnableAuthenticationAsync(this PeerCluster cluster)
    {
        await cluster.AddUserAsync(AuthState.Root, Password);
        await cluster.ChangeAsync(new() { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = AuthState.Root, Role = AuthState.Root } });
        await cluster.ChangeAsync(new() { AuthEnable = new AuthEnableRequest() });
        await Task.WhenAll(_names.Select(name => cluster.HasNewWriteAsync(cluster[name])));
    }

    public static Task AddUserAsync(this PeerCluster cluster, string name, string password) =>
        cluster.ChangeAsync(new() { AuthUserAdd = new AuthUserAddRequest { Name = name, HashedPassword = HashOf(password) } }, KvError.UserAlreadyExist);

    public static Task ChangeRootPasswordAsync(this PeerCluster cluster, string password) =>
        cluster.ChangeAsync(new() { AuthUserChangePassword = new AuthUserChangePasswordRequest { Name = AuthState.Root, HashedPassword = HashOf(password) } });

    /// <summary>Writes a key through member a, and returns the revision.</summary>
    public static async Task<long> WriteAsync(this PeerCluster cluster)
    {
        await cluster.ChangeAsync(new() { Put = new PutRequest { Key = NodeHost.B("secret") } });
        return cluster["a"].PublishedState.Current.Kv.CurrentRevision;
    }

    /// <summary>Writes a key, and waits until a node has it.</summary>
    public static async Task HasNewWriteAsync(this PeerCluster cluster, KvNode node)
    {
        var revision = await cluster.WriteAsync();
        await Eventually.HoldsAsync(() => node.PublishedState.Current.Kv.CurrentRevision >= revision);
    }

    /// <summary>Returns the flags of a process that joins a, b and c.</summary>
    public static string[] JoinFlags(this PeerCluster cluster, string name)
    {
        var members = _names.Append(name).Select(each => $"{each}={cluster.UrlOf(each)}");
        return [$"--initial-cluster={string.Join(',', members)}", "--initial-cluster-state=existing"];
    }

    public static async Task<KvNode> PublishAsync(KvNode node)
    {
        Assert.Equal(KvError.None, await node.PublishAsync().WaitAsync(Eventually.Limit));
        return node;
    }

    public static async Task AssertNeedsCredentialAsync(Task<KvNode> start)
    {
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => start.WaitAsync(Eventually.Limit));
        Assert.Contains("ETCD_ROOT_PASSWORD", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("etcdctl member add", refusal.Message, StringComparison.Ordinal);
    }

    private static string HashOf(string password) =>
        Convert.ToBase64String(Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, AuthSettings.MinBcryptCost)));

    /// <summary>Repeats a change through elections, which a busy machine can cause at any time.</summary>
    /// <param name="done">The error of a change that an earlier attempt has made.</param>
    private static Task<Outcome<object>> ChangeAsync(this PeerCluster cluster, InternalRaftRequest request, KvError done = KvError.None) =>
        Eventually.ReturnsAsync(
            () => cluster["a"].ProposeAsync<object>(request.Clone(), new AuthCaller(AuthState.Root, cluster["a"].PublishedState.Current.Auth.Revision)),
            outcome => outcome.Ok || outcome.Error == done);
}
