using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.Watch;
using Kv.Simulation.Checkers;
using Kv.Testing.History;

namespace Kv.Simulation.Clients;

/// <summary>An administrator who enables auth and changes a user's permissions, and that user, who keeps reading, writing and watching.</summary>
/// <param name="administrator">Acts as root.</param>
/// <param name="user">Acts as <see cref="Name"/>.</param>
/// <param name="checker">Receives every key that the user is shown.</param>
internal sealed class UserClient(KvCalls administrator, KvCalls user, PermissionChecker checker)
{
    /// <summary>The user.</summary>
    public const string Name = "alice";

    private const string Role = "role";
    private const int Keys = 4;
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    /// <summary>Turns auth on, then changes permissions until it is told to stop.</summary>
    public async Task AdministrateAsync(Func<bool> stopped)
    {
        await UntilDoneAsync(new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "root" } });
        await UntilDoneAsync(new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = "root", Role = "root" } });
        await UntilDoneAsync(new InternalRaftRequest { AuthRoleAdd = new AuthRoleAddRequest { Name = Role } });
        await UntilDoneAsync(new InternalRaftRequest { AuthEnable = new AuthEnableRequest() });
        var random = administrator.Caller.Random;
        while (!stopped())
        {
            var key = ByteString.CopyFromUtf8(Key(random.NextInt(Keys)));
            var end = random.NextBool(0.3) ? ByteString.CopyFromUtf8("user0") : ByteString.Empty;
            await TryAsync(random.NextInt(10) switch
            {
                <= 1 => new() { AuthUserAdd = new AuthUserAddRequest { Name = Name } },
                <= 3 => new() { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = Name, Role = Role } },
                4 => new() { AuthUserDelete = new AuthUserDeleteRequest { Name = Name } },
                <= 7 => new()
                {
                    AuthRoleGrantPermission = new AuthRoleGrantPermissionRequest
                    {
                        Name = Role,
                        Perm = new Permission { Key = key, RangeEnd = end, PermType = Permission.Types.Type.Readwrite },
                    },
                },
                _ => new() { AuthRoleRevokePermission = new AuthRoleRevokePermissionRequest { Role = Role, Key = key, RangeEnd = end } },
            });
            await administrator.AskAsync(administrator.AnyMember(), new KvRequest.Put(Key(random.NextInt(Keys)), $"{administrator.Name}"));
            await administrator.Caller.Sleep(TimeSpan.FromMilliseconds(random.NextInt(1, 400)));
        }
    }

    /// <summary>Requests permitted and forbidden keys until it is told to stop.</summary>
    public async Task UseAsync(Func<bool> stopped)
    {
        var random = user.Caller.Random;
        while (!stopped())
        {
            var (key, to) = (Key(random.NextInt(Keys)), user.AnyMember());
            KvRequest request = random.NextInt(6) switch
            {
                0 => new KvRequest.Put(key, $"{user.Name}", PrevKv: true),
                1 => new KvRequest.Delete(key, PrevKv: true),
                2 => new KvRequest.Txn([], [new KvRequest.Put(key, $"{user.Name}"), new KvRequest.Range("user/", "user0")], []),
                3 => new KvRequest.Range("user/", "user0"),
                4 => new KvRequest.Range("user/", "user0", Serializable: true),
                _ => new KvRequest.Range(key, Serializable: random.NextBool(0.5)),
            };
            if (await user.AskAsync(to, request) is { } answer)
            {
                foreach (var shown in answer.Shown)
                {
                    checker.Shown(Name, shown.Key, answer.Revision, orLater: false);
                }
            }

            await user.Caller.Sleep(TimeSpan.FromMilliseconds(random.NextInt(1, 150)));
        }
    }

    /// <summary>Watches every range with some permitted keys, on each member in turn, until it is told to stop.</summary>
    public async Task WatchAsync(Func<bool> stopped)
    {
        var random = user.Caller.Random;
        while (!stopped())
        {
            var stream = await user.Caller.Call(user.AnyMember(), async node =>
            {
                if (!LearnerRule.Allows(node.Status.Raft, CallKind.Etcd))
                {
                    return null;
                }

                var opened = await node.OpenWatchAsync(Check);
                for (var i = 0; i < Keys; i++)
                {
                    _ = opened.CreateAsync(new WatchSpec { Range = KeyRange.One(System.Text.Encoding.UTF8.GetBytes(Key(i))), PrevKv = true, User = Name });
                }

                return opened;
            }, _patience);
            await user.Caller.Sleep(TimeSpan.FromMilliseconds(random.NextInt(100, 3000)));
            _ = stream.Value?.CloseAsync();
        }
    }

    private static string Key(int number) => $"user/{number}";

    private Task Check(WatchResponseBatch batch)
    {
        foreach (var response in batch.Responses)
        {
            for (var i = 0; i < response.Count; i++)
            {
                var change = response[i].Batch[response[i].Index];
                checker.Shown(Name, System.Text.Encoding.UTF8.GetString(change.Key), change.ModRevision, orLater: true);
            }
        }

        return Task.CompletedTask;
    }

    /// <summary>Repeats a change until it is made, by this or an earlier attempt whose answer was lost.</summary>
    private async Task UntilDoneAsync(InternalRaftRequest change)
    {
        while (await TryAsync(change.Clone()) is not (KvError.None or KvError.UserAlreadyExist or KvError.RoleAlreadyExist))
        {
            await administrator.Caller.Sleep(TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>The result of a change; <see cref="KvError.Timeout"/> when it is unknown.</summary>
    private async Task<KvError> TryAsync(InternalRaftRequest change)
    {
        administrator.Caller.World.Trace?.Write($"{administrator.Name} changes permissions: {change}");
        var reply = await administrator.Caller.Call(administrator.AnyMember(), async node => change.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.AuthUserAdd => (await KvCalls.ProposeAsync<AuthUserAddResponse>(node, change)).Error,
            InternalRaftRequest.BodyOneofCase.AuthUserDelete => (await KvCalls.ProposeAsync<AuthUserDeleteResponse>(node, change)).Error,
            InternalRaftRequest.BodyOneofCase.AuthUserGrantRole => (await KvCalls.ProposeAsync<AuthUserGrantRoleResponse>(node, change)).Error,
            InternalRaftRequest.BodyOneofCase.AuthRoleAdd => (await KvCalls.ProposeAsync<AuthRoleAddResponse>(node, change)).Error,
            InternalRaftRequest.BodyOneofCase.AuthRoleGrantPermission => (await KvCalls.ProposeAsync<AuthRoleGrantPermissionResponse>(node, change)).Error,
            InternalRaftRequest.BodyOneofCase.AuthRoleRevokePermission => (await KvCalls.ProposeAsync<AuthRoleRevokePermissionResponse>(node, change)).Error,
            _ => (await KvCalls.ProposeAsync<AuthEnableResponse>(node, change)).Error,
        }, _patience);
        return reply.How == Ending.Answered ? reply.Value : KvError.Timeout;
    }
}
