using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Services;

/// <summary>Implements etcdserverpb.Auth: users, roles and logins. Changes go through the log with hashes instead of passwords.</summary>
internal sealed class AuthService(KvNode node, RequestAuthorizer authorizer, PasswordHasher passwords, FailedLogins failedLogins)
    : Protos.Etcdserverpb.Auth.AuthBase
{
    private const string SecretLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private const int SecretLength = 16;

    /// <inheritdoc/>
    public override Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthEnableResponse>(new InternalRaftRequest { AuthEnable = request }, context);

    /// <inheritdoc/>
    public override Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthDisableResponse>(new InternalRaftRequest { AuthDisable = request }, context);

    /// <inheritdoc/>
    public override async Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context)
    {
        var root = (await authorizer.FindRootAsync(context, linearizable: true).ConfigureAwait(false)).OrThrow();
        authorizer.FindCaller(context, root.Auth).OrThrow();   // as in etcd 3.7: no login is needed, but an invalid token is refused
        return new AuthStatusResponse
        {
            Header = node.Status.Header(root.Kv.CurrentRevision),
            Enabled = root.Auth.IsEnabled,
            AuthRevision = root.Auth.Revision,
        };
    }

    /// <summary>Checks a password and issues a token.</summary>
    /// <remarks>
    /// The password is checked after a linearizable read. If it changes before the token's entry is applied, it is checked again, so no token is issued for an
    /// old password.
    /// </remarks>
    public override async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context)
    {
        var root = (await node.Reads.LinearizableAsync(context.CancellationToken).ConfigureAwait(false)).OrThrow();
        while (true)
        {
            var error = await Authenticator.CheckPasswordAsync(passwords, root.Auth, request.Name, request.Password, context.CancellationToken)
                .ConfigureAwait(false);
            if (error != KvError.None)
            {
                if (error != KvError.AuthNotEnabled)
                {
                    failedLogins.Add(request.Name, ErrorMap.Text(error), context.Peer);
                }

                throw ErrorMap.Exception(error);
            }

            if (authorizer.Jwt is { } jwt)
            {
                return jwt.CanSign
                    ? new AuthenticateResponse
                    {
                        Header = node.Status.Header(root.Kv.CurrentRevision),
                        Token = jwt.Sign(new AuthCaller(request.Name, root.Auth.Revision), root.Lineage.Id, root.Kv.Skipped.End),
                    }
                    : throw ErrorMap.Exception(KvError.VerifyOnlyKey);
            }

            if (node.Settings.Auth.Token.Length == 0)
            {
                throw ErrorMap.Exception(KvError.AuthFailed);
            }

            var secret = RandomNumberGenerator.GetString(SecretLetters, SecretLength);
            var login = new InternalAuthenticateRequest { Name = request.Name, SecretHash = SimpleTokens.Hide(secret) };
            var response = await node.ProposeAsync<AuthenticateResponse>(new InternalRaftRequest { Authenticate = login }).OrThrow().ConfigureAwait(false);
            var applied = node.PublishedState.Current;
            if (applied.Auth.Users.TryGetValue(request.Name, out var user) && user.Login == root.Auth.Users[request.Name].Login)
            {
                response.Token = $"{secret}.{response.Token}";
                return response;
            }

            root = applied;
        }
    }

    /// <inheritdoc/>
    public override async Task<AuthUserAddResponse> UserAdd(AuthUserAddRequest request, ServerCallContext context)
    {
        await authorizer.RequireAdminAsync(context).ConfigureAwait(false);      // before the work of hashing
        var hashed = new AuthUserAddRequest { Name = request.Name, Options = request.Options };
        if (request.Options is not { NoPassword: true })
        {
            hashed.HashedPassword = await HashAsync(request.Password).ConfigureAwait(false);
        }

        return await authorizer.ProposeAsync<AuthUserAddResponse>(new InternalRaftRequest { AuthUserAdd = hashed }, context).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context)
    {
        var root = (await authorizer.FindRootAsync(context, linearizable: true).ConfigureAwait(false)).OrThrow();
        var caller = authorizer.FindCaller(context, root.Auth).OrThrow();
        root.Auth.CheckUser(caller).ThrowIfError();
        if (caller.User != request.Name)
        {
            root.Auth.CheckAdmin(caller).ThrowIfError();
        }

        if (!root.Auth.Users.TryGetValue(request.Name, out var user))
        {
            throw ErrorMap.Exception(KvError.UserNotFound);
        }

        var bytes = user.Roles.Sum(static role => (long)role.Length);
        return await ListAsync(context, root, bytes, header => new AuthUserGetResponse { Header = header, Roles = { user.Roles } }).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context, linearizable: true).ConfigureAwait(false);
        var bytes = root.Auth.MaxMemoryBytes;
        return await ListAsync(context, root, bytes, header => new AuthUserListResponse { Header = header, Users = { root.Auth.Users.Keys } })
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task<AuthUserDeleteResponse> UserDelete(AuthUserDeleteRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthUserDeleteResponse>(new InternalRaftRequest { AuthUserDelete = request }, context);

    /// <inheritdoc/>
    public override async Task<AuthUserChangePasswordResponse> UserChangePassword(AuthUserChangePasswordRequest request, ServerCallContext context)
    {
        await authorizer.RequireAdminAsync(context).ConfigureAwait(false);
        var hashed = new AuthUserChangePasswordRequest { Name = request.Name };
        if (request.Password.Length > 0)                       // as in etcd, an empty password locks the user out
        {
            hashed.HashedPassword = await HashAsync(request.Password).ConfigureAwait(false);
        }

        return await authorizer.ProposeAsync<AuthUserChangePasswordResponse>(
            new InternalRaftRequest { AuthUserChangePassword = hashed }, context).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task<AuthUserGrantRoleResponse> UserGrantRole(AuthUserGrantRoleRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthUserGrantRoleResponse>(new InternalRaftRequest { AuthUserGrantRole = request }, context);

    /// <inheritdoc/>
    public override Task<AuthUserRevokeRoleResponse> UserRevokeRole(AuthUserRevokeRoleRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthUserRevokeRoleResponse>(new InternalRaftRequest { AuthUserRevokeRole = request }, context);

    /// <inheritdoc/>
    public override Task<AuthRoleAddResponse> RoleAdd(AuthRoleAddRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthRoleAddResponse>(new InternalRaftRequest { AuthRoleAdd = request }, context);

    /// <inheritdoc/>
    public override async Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context)
    {
        var root = (await authorizer.FindRootAsync(context, linearizable: true).ConfigureAwait(false)).OrThrow();
        var caller = authorizer.FindCaller(context, root.Auth).OrThrow();
        if (!root.Auth.Users.TryGetValue(caller.User, out var user) || !user.Has(request.Role))
        {
            root.Auth.CheckAdmin(caller).ThrowIfError();
        }

        if (!root.Auth.Roles.TryGetValue(request.Role, out var role))
        {
            throw ErrorMap.Exception(KvError.RoleNotFound);
        }

        return await ListAsync(context, root, role.CalculateSize(), header => new AuthRoleGetResponse { Header = header, Perm = { role.KeyPermission } })
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context)
    {
        var root = await authorizer.RequireAdminAsync(context, linearizable: true).ConfigureAwait(false);
        var bytes = root.Auth.MaxMemoryBytes;
        return await ListAsync(context, root, bytes, header => new AuthRoleListResponse { Header = header, Roles = { root.Auth.Roles.Keys } })
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task<AuthRoleDeleteResponse> RoleDelete(AuthRoleDeleteRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthRoleDeleteResponse>(new InternalRaftRequest { AuthRoleDelete = request }, context);

    /// <inheritdoc/>
    public override Task<AuthRoleGrantPermissionResponse> RoleGrantPermission(AuthRoleGrantPermissionRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthRoleGrantPermissionResponse>(new InternalRaftRequest { AuthRoleGrantPermission = request }, context);

    /// <inheritdoc/>
    public override Task<AuthRoleRevokePermissionResponse> RoleRevokePermission(AuthRoleRevokePermissionRequest request, ServerCallContext context) =>
        authorizer.ProposeAsync<AuthRoleRevokePermissionResponse>(new InternalRaftRequest { AuthRoleRevokePermission = request }, context);

    /// <summary>Hashes a password into the base64 form that requests carry.</summary>
    private async Task<string> HashAsync(string password)
    {
        if (Encoding.UTF8.GetByteCount(password) > PasswordHasher.MaxPasswordBytes)
        {
            throw ErrorMap.Exception(KvError.PasswordTooLong);
        }

        var hash = await passwords.HashAsync(password).ConfigureAwait(false) ?? throw ErrorMap.Exception(KvError.RequestTooManyRequests);
        return Convert.ToBase64String(Encoding.ASCII.GetBytes(hash));
    }

    /// <summary>Builds a response of about so many bytes, and waits for room if that is much.</summary>
    private ValueTask<T> ListAsync<T>(ServerCallContext context, StoreRoot root, long bytes, Func<ResponseHeader, T> build)
        where T : IMessage =>
        authorizer.ListInTurnAsync(context, root, items: 0, bytes, () => ValueTask.FromResult(build(node.Status.Header(root.Kv.CurrentRevision))));
}
