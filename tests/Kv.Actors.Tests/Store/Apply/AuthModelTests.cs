using Google.Protobuf;
using Google.Protobuf.Collections;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Authpb;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Compares a log of permission changes and user requests with a plain model of which user may read and write which key at each point.</summary>
public sealed class AuthModelTests
{
    private const string Letters = "abcdefgh";
    private static readonly string[] _users = ["u0", "u1", "u2"], _roles = ["r0", "r1", "r2"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(20261218)]
    public void No_user_reads_or_changes_a_key_without_current_permission(int seed)
    {
        var random = new Random(seed);
        var (machine, model) = (new StateMachine(new NodeId(1), quotaBytes: 0), new Model());
        var published = new List<(StoreRoot Root, Model Then)>();
        Begin(machine);
        var (allowed, denied) = (0, 0);
        for (var step = 0; step < 6000; step++)
        {
            var where = $"seed {seed}, step {step}";
            if (random.Next(6) == 0)
            {
                var change = AnyChange(random);
                var changed = Apply(machine, change, "root");
                Assert.True(model.Apply(change) == (changed.Error == KvError.None), $"{where}: {change} gave {changed.Error}");
                continue;
            }

            var user = _users[random.Next(_users.Length)];
            var request = AnyRequest(random);
            var applied = Apply(machine, request, user);
            var may = model.May(user, request);
            Assert.True(may == (applied.Error != KvError.PermissionDenied), $"{where}: {user} {request} gave {applied.Error}");
            _ = may ? allowed++ : denied++;
            if (applied.Response is not null)
            {
                model.Follow(request, applied.Response);
                Assert.All(KeysIn(applied.Response), key => Assert.True(model.MayRead(user, key), $"{where}: {user} was shown {key} by {request}"));
            }

            if (random.Next(50) == 0)
            {
                published.Add((machine.Publish((ulong)step + 1, 1), model.Copy()));
            }

            // A lagging member serves an old root, with the permissions and keys of that time.
            if (published.Count > 0)
            {
                var (root, then) = published[random.Next(published.Count)];
                var (from, end) = AnyRange(random);
                var error = root.Auth.FindAccess(new AuthCaller(user, root.Auth.Revision), out var access);
                var reads = error == KvError.None && access.CanRead(from.Span, end.Span);
                Assert.True(
                    reads == then.MayRead(user, from, end), $"{where}: {user} reads {from.ToStringUtf8()} to {end.ToStringUtf8()} of an old root: {reads}");
            }
        }

        Assert.True(allowed > 300 && denied > 300, $"seed {seed}: {allowed} allowed, {denied} denied");
    }

    private static void Begin(StateMachine machine)
    {
        Apply(machine, new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "root" } }, "");
        Apply(machine, new InternalRaftRequest { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = "root", Role = "root" } }, "");
        for (var lease = 1; lease <= 3; lease++)
        {
            Apply(machine, new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = lease, TTL = 100 } }, "");
        }

        Assert.Equal(KvError.None, Apply(machine, new InternalRaftRequest { AuthEnable = new AuthEnableRequest() }, "").Error);
    }

    private static ApplyResult Apply(StateMachine machine, InternalRaftRequest request, string user)
    {
        request.Header = new RequestHeader { User = user, AuthRevision = machine.Auth.Revision };
        return machine.Apply(request);
    }

    private static InternalRaftRequest AnyChange(Random random)
    {
        var (user, role) = (_users[random.Next(_users.Length)], _roles[random.Next(_roles.Length)]);
        var (key, end) = AnyRange(random);
        return random.Next(14) switch
        {
            0 or 1 => new() { AuthUserAdd = new AuthUserAddRequest { Name = user } },
            2 => new() { AuthUserDelete = new AuthUserDeleteRequest { Name = user } },
            3 or 4 => new() { AuthRoleAdd = new AuthRoleAddRequest { Name = role } },
            5 => new() { AuthRoleDelete = new AuthRoleDeleteRequest { Role = role } },
            6 or 7 or 8 => new() { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = user, Role = role } },
            9 => new() { AuthUserRevokeRole = new AuthUserRevokeRoleRequest { Name = user, Role = role } },
            10 => new() { AuthRoleRevokePermission = new AuthRoleRevokePermissionRequest { Role = role, Key = key, RangeEnd = end } },
            _ => new()
            {
                AuthRoleGrantPermission = new AuthRoleGrantPermissionRequest
                {
                    Name = role,
                    Perm = new Permission { Key = key, RangeEnd = end, PermType = (Permission.Types.Type)random.Next(3) },
                },
            },
        };
    }

    private static InternalRaftRequest AnyRequest(Random random) => AnyOperation(random, depth: 0) switch
    {
        { RequestCase: RequestOp.RequestOneofCase.RequestPut } put => new() { Put = put.RequestPut },
        { RequestCase: RequestOp.RequestOneofCase.RequestDeleteRange } delete => new() { DeleteRange = delete.RequestDeleteRange },
        { RequestCase: RequestOp.RequestOneofCase.RequestTxn } txn => new() { Txn = txn.RequestTxn },
        var range => new() { Txn = new TxnRequest { Success = { range } } },
    };

    private static RequestOp AnyOperation(Random random, int depth)
    {
        var (key, end) = AnyRange(random);
        switch (random.Next(depth < 3 ? 5 : 3))
        {
            case 0:
                return new() { RequestPut = new PutRequest { Key = key, PrevKv = random.Next(4) == 0, Lease = random.Next(4) == 0 ? random.Next(1, 4) : 0 } };
            case 1:
                return new() { RequestDeleteRange = new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = random.Next(3) == 0 } };
            case 2:
                return new() { RequestRange = new RangeRequest { Key = key, RangeEnd = end } };
            default:
                var txn = new TxnRequest();
                if (random.Next(3) == 0)
                {
                    txn.Compare.Add(
                        new Compare { Key = key, RangeEnd = end, Target = Compare.Types.CompareTarget.Version, Result = Compare.Types.CompareResult.Greater });
                }

                (random.Next(2) == 0 ? txn.Success : txn.Failure).Add(AnyOperation(random, depth + 1));
                return new() { RequestTxn = txn };
        }
    }

    /// <summary>A single letter, a range of letters, or an open-ended range.</summary>
    private static (ByteString Key, ByteString End) AnyRange(Random random)
    {
        var from = random.Next(Letters.Length);
        var end = random.Next(4) switch { 0 => "\0", 1 when from + 1 < Letters.Length => $"{Letters[random.Next(from + 1, Letters.Length)]}", _ => "" };
        return (ByteString.CopyFromUtf8($"{Letters[from]}"), ByteString.CopyFromUtf8(end));
    }

    private static IEnumerable<string> KeysIn(object response) => response switch
    {
        PutResponse put => put.PrevKv is null ? [] : [put.PrevKv.Key.ToStringUtf8()],
        DeleteRangeResponseEncoder delete => KeysIn(delete.As(DeleteRangeResponse.Parser)),
        DeleteRangeResponse delete => delete.PrevKvs.Select(static kv => kv.Key.ToStringUtf8()),
        RangeResponse range => range.Kvs.Select(static kv => kv.Key.ToStringUtf8()),
        TxnResponse txn => txn.Responses.SelectMany(static one => KeysIn(one.ResponseCase switch
        {
            ResponseOp.ResponseOneofCase.ResponsePut => one.ResponsePut,
            ResponseOp.ResponseOneofCase.ResponseDeleteRange => one.ResponseDeleteRange,
            ResponseOp.ResponseOneofCase.ResponseRange => one.ResponseRange,
            _ => one.ResponseTxn,
        })),
        _ => [],
    };

    /// <summary>
    /// A naive model: lists and a loop over every key, without merging or caching. An unwritten key lies between any two letters, and another after
    /// the last.
    /// </summary>
    private sealed class Model
    {
        private static readonly string[] _keys = [.. Letters.SelectMany(static letter => (string[])[$"{letter}", $"{letter}x"]), "z"];
        private readonly Dictionary<string, HashSet<string>> _rolesOf = [];
        private readonly Dictionary<string, List<Permission>> _permissionsOf = [];
        private readonly Dictionary<string, long> _leaseOf = [];

        public Model Copy()
        {
            var copy = new Model();
            foreach (var (user, roles) in _rolesOf)
            {
                copy._rolesOf[user] = [.. roles];
            }

            foreach (var (role, permissions) in _permissionsOf)
            {
                copy._permissionsOf[role] = [.. permissions];
            }

            return copy;
        }

        /// <summary>Whether a change succeeds.</summary>
        public bool Apply(InternalRaftRequest change)
        {
            switch (change.BodyCase)
            {
                case InternalRaftRequest.BodyOneofCase.AuthUserAdd:
                    return _rolesOf.TryAdd(change.AuthUserAdd.Name, []);
                case InternalRaftRequest.BodyOneofCase.AuthUserDelete:
                    return _rolesOf.Remove(change.AuthUserDelete.Name);
                case InternalRaftRequest.BodyOneofCase.AuthRoleAdd:
                    return _permissionsOf.TryAdd(change.AuthRoleAdd.Name, []);
                case InternalRaftRequest.BodyOneofCase.AuthRoleDelete:
                    foreach (var roles in _rolesOf.Values)
                    {
                        roles.Remove(change.AuthRoleDelete.Role);
                    }

                    return _permissionsOf.Remove(change.AuthRoleDelete.Role);
                case InternalRaftRequest.BodyOneofCase.AuthUserGrantRole:
                    var grant = change.AuthUserGrantRole;
                    if (!_rolesOf.TryGetValue(grant.User, out var held) || !_permissionsOf.ContainsKey(grant.Role))
                    {
                        return false;
                    }

                    held.Add(grant.Role);
                    return true;
                case InternalRaftRequest.BodyOneofCase.AuthUserRevokeRole:
                    return _rolesOf.TryGetValue(change.AuthUserRevokeRole.Name, out var left) && left.Remove(change.AuthUserRevokeRole.Role);
                case InternalRaftRequest.BodyOneofCase.AuthRoleRevokePermission:
                    var revoked = change.AuthRoleRevokePermission;
                    return _permissionsOf.TryGetValue(revoked.Role, out var some)
                        && some.RemoveAll(one => one.Key == revoked.Key && one.RangeEnd == revoked.RangeEnd) > 0;
                default:
                    var permitted = change.AuthRoleGrantPermission;
                    if (!_permissionsOf.TryGetValue(permitted.Name, out var all))
                    {
                        return false;
                    }

                    all.RemoveAll(one => one.Key == permitted.Perm.Key && one.RangeEnd == permitted.Perm.RangeEnd);
                    all.Add(permitted.Perm);
                    return true;
            }
        }

        public bool May(string user, InternalRaftRequest request) => _rolesOf.ContainsKey(user) && request.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.Put => May(user, request.Put),
            InternalRaftRequest.BodyOneofCase.DeleteRange => May(user, request.DeleteRange),
            _ => May(user, request.Txn),
        };

        public bool MayRead(string user, string key) => Has(user, key, Permission.Types.Type.Read);

        public bool MayRead(string user, ByteString key, ByteString end) => Selected(key, end).All(one => MayRead(user, one));

        /// <summary>Records which keys are attached to which lease after a successful request.</summary>
        public void Follow(InternalRaftRequest request, object response)
        {
            switch (request.BodyCase)
            {
                case InternalRaftRequest.BodyOneofCase.Put:
                    _leaseOf[request.Put.Key.ToStringUtf8()] = request.Put.Lease;
                    break;
                case InternalRaftRequest.BodyOneofCase.DeleteRange:
                    Delete(request.DeleteRange);
                    break;
                default:
                    Follow(request.Txn, (TxnResponse)response);
                    break;
            }
        }

        private void Follow(TxnRequest txn, TxnResponse response)
        {
            var taken = response.Succeeded ? txn.Success : txn.Failure;
            for (var i = 0; i < taken.Count; i++)
            {
                switch (taken[i].RequestCase)
                {
                    case RequestOp.RequestOneofCase.RequestPut:
                        _leaseOf[taken[i].RequestPut.Key.ToStringUtf8()] = taken[i].RequestPut.Lease;
                        break;
                    case RequestOp.RequestOneofCase.RequestDeleteRange:
                        Delete(taken[i].RequestDeleteRange);
                        break;
                    case RequestOp.RequestOneofCase.RequestTxn:
                        Follow(taken[i].RequestTxn, response.Responses[i].ResponseTxn);
                        break;
                }
            }
        }

        private void Delete(DeleteRangeRequest delete)
        {
            foreach (var key in Selected(delete.Key, delete.RangeEnd))
            {
                _leaseOf.Remove(key);
            }
        }

        private bool May(string user, PutRequest put) =>
            MayWrite(user, put.Key.ToStringUtf8()) && (!put.PrevKv || MayRead(user, put.Key.ToStringUtf8()))
            && (put.Lease == 0 || _leaseOf.Where(one => one.Value == put.Lease).All(one => MayWrite(user, one.Key)));

        private bool May(string user, DeleteRangeRequest delete) =>
            Selected(delete.Key, delete.RangeEnd).All(key => MayWrite(user, key) && (!delete.PrevKv || MayRead(user, key)));

        private bool May(string user, TxnRequest txn) =>
            txn.Compare.All(compare => MayRead(user, compare.Key, compare.RangeEnd)) && May(user, txn.Success) && May(user, txn.Failure);

        private bool May(string user, RepeatedField<RequestOp> operations) => operations.All(one => one.RequestCase switch
        {
            RequestOp.RequestOneofCase.RequestPut => May(user, one.RequestPut),
            RequestOp.RequestOneofCase.RequestDeleteRange => May(user, one.RequestDeleteRange),
            RequestOp.RequestOneofCase.RequestRange => MayRead(user, one.RequestRange.Key, one.RequestRange.RangeEnd),
            _ => May(user, one.RequestTxn),
        });

        private bool MayWrite(string user, string key) => Has(user, key, Permission.Types.Type.Write);

        private bool Has(string user, string key, Permission.Types.Type type) => _rolesOf.TryGetValue(user, out var roles)
            && roles.SelectMany(role => _permissionsOf[role])
                .Any(one => (one.PermType == type || one.PermType == Permission.Types.Type.Readwrite) && Selected(one.Key, one.RangeEnd).Contains(key));

        private static IEnumerable<string> Selected(ByteString key, ByteString end) =>
            _keys.Where(one => new KeyRange(key.ToByteArray(), end.ToByteArray()).Contains(ByteString.CopyFromUtf8(one).Span));
    }
}
