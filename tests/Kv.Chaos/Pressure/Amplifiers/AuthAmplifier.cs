using System.Diagnostics;
using Grpc.Core;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Pressure.Store;
using Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Chaos.Pressure.Amplifiers;

/// <summary>Gives many users one role with many ranges, and lets each user put one key.</summary>
/// <param name="hasOwnRoles">Whether each user also has a role of its own, so that no two users have the same permissions.</param>
internal sealed class AuthAmplifier(int users, int ranges, bool hasOwnRoles)
    : Amplifier($"{users} users share a role with {ranges} ranges{(hasOwnRoles ? ", and have one of their own" : "")}")
{
    private const string Root = "root", Shared = "shared", Password = "password", Prefix = "amplified/";

    public static new AuthAmplifier Draw(Random random) => new(random.OneOf(300, 3000, 10_000), random.OneOf(30, 1000, 3000), random.Chance(0.5));

    public override async Task<string> RunAsync(PressureCluster cluster, PressureMember member, long enoughBytes, CancellationToken exit)
    {
        var (auth, kv) = (new Auth.AuthClient(cluster.ChannelTo(member)), new KV.KVClient(cluster.ChannelTo(member)));
        var options = new CallOptions(cancellationToken: exit);
        await AddUserAsync(Root, [Root]);
        await auth.RoleAddAsync(new AuthRoleAddRequest { Name = Shared }, options);
        await RepeatAsync(ranges, range => PermitAsync(Shared, $"{Prefix}{range}/"), exit);
        var added = await RepeatAsync(users, AddAsync, exit);
        await auth.AuthEnableAsync(new AuthEnableRequest(), options);
        var written = await RepeatAsync(added, PutAsync, exit);
        return $"{added} users were added, and {written} have put a key";

        async Task AddAsync(int user)
        {
            var name = $"user{user}";
            if (hasOwnRoles)
            {
                await auth.RoleAddAsync(new AuthRoleAddRequest { Name = name }, options);
                await PermitAsync(name, $"{Prefix}{name}/");
            }

            await AddUserAsync(name, hasOwnRoles ? [Shared, name] : [Shared]);
        }

        async Task AddUserAsync(string name, string[] roles)
        {
            await auth.UserAddAsync(new AuthUserAddRequest { Name = name, Password = Password }, options);
            foreach (var role in roles)
            {
                await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = name, Role = role }, options);
            }
        }

        async Task PermitAsync(string role, string prefix)
        {
            var permission = new Permission { Key = prefix.ToBytes(), RangeEnd = Keys.EndOf(prefix).ToBytes(), PermType = Permission.Types.Type.Readwrite };
            await auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest { Name = role, Perm = permission }, options);
        }

        async Task PutAsync(int user) =>
            await kv.PutAsync(new PutRequest { Key = $"{Prefix}0/{user}".ToBytes() }, await LogInAsync(auth, $"user{user}", exit));
    }

    public override async Task ReleaseAsync(PressureCluster cluster, CancellationToken exit)
    {
        var auth = new Auth.AuthClient(cluster.ChannelTo(await cluster.FindLeaderAsync()));
        await auth.AuthDisableAsync(new AuthDisableRequest(), await LogInAsync(auth, Root, exit));
    }

    private static async Task<CallOptions> LogInAsync(Auth.AuthClient auth, string user, CancellationToken exit)
    {
        var options = new CallOptions(cancellationToken: exit).WithWaitForReady();
        var login = await auth.AuthenticateAsync(new AuthenticateRequest { Name = user, Password = Password }, options);
        return options.WithHeaders(new Metadata { { "token", login.Token } });
    }

    /// <summary>Makes numbered calls, some at a time, until the time is over or the member has no room.</summary>
    /// <returns>The number of calls before the first that may have been left out.</returns>
    private static async Task<int> RepeatAsync(int count, Func<int, Task> call, CancellationToken exit)
    {
        var (time, done) = (Stopwatch.StartNew(), 0);
        try
        {
            foreach (var numbers in Enumerable.Range(0, count).Chunk(16).TakeWhile(_ => time.Elapsed < 2 * Time))
            {
                await Task.WhenAll(numbers.Select(call));
                done += numbers.Length;
            }

            return done;
        }
        catch (RpcException refused) when (refused.Status.Detail.Contains("database space exceeded", StringComparison.Ordinal) && !exit.IsCancellationRequested)
        {
            return done;
        }
    }
}
