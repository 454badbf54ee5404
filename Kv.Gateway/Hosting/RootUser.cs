using System.Text;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Gateway.Auth;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting;

/// <summary>Puts the root password of a member's configuration into force: enables authentication with it, and applies it when it has changed.</summary>
/// <remarks><see cref="GivenPasswords"/> decides what a change is. Any other start leaves root's password as an administrator has set it.</remarks>
/// <param name="password">The password, without white space around it.</param>
/// <param name="untrimmed">The password with that white space.</param>
internal sealed class RootUser(KvNode node, string password, string untrimmed, ILogger log, TimeProvider clock)
{
    private static readonly TimeSpan _updatePollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The last one computed. A race between the two callers only computes it twice.</summary>
    private string? _fingerprint;

    private StoreRoot Root => node.PublishedState.Current;

    private bool CanRecord => DataVersion.AllowsLogouts(Root) && !Root.Takeover.IsActive;

    /// <summary>Whether this member's state has authentication, and no change of the password is still to be applied. It needs no leader.</summary>
    public async Task<bool> IsInForceAsync()
    {
        var root = Root;
        return root.Auth.IsEnabled && !root.GivenPasswords.IsChange(await GivenAsync(root).ConfigureAwait(false), root.Members);
    }

    /// <summary>Returns when the password is in force in this member's state. Like the publication before it, it waits as long as there is no leader.</summary>
    /// <returns>None, or why the password cannot be applied.</returns>
    public async Task<KvError> ApplyAsync()
    {
        var wasInForce = await IsInForceAsync().ConfigureAwait(false);
        var wasEnabled = Root.Auth.IsEnabled;
        var error = await EnableAsync().ConfigureAwait(false);
        if (error == KvError.None && CanRecord)
        {
            error = await RecordAsync().ConfigureAwait(false);
        }
        else if (error == KvError.None)
        {
            _ = RecordAfterUpdateAsync();
        }

        if (error != KvError.None)
        {
            return error;
        }

        if (!await IsStoredAsync(password).ConfigureAwait(false))
        {
            log.RootPasswordDiffers(hasWhiteSpace: untrimmed != password && await IsStoredAsync(untrimmed).ConfigureAwait(false));
        }
        else if (!wasInForce)
        {
            log.RootPasswordUsed(wasEnabled);
        }

        return KvError.None;
    }

    private static bool IsTemporary(KvError error) => error
        is KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.LeaderChanged or KvError.NoLeader
        or KvError.RequestTooManyRequests or KvError.UserAlreadyExist or KvError.AuthOldRevision;

    private async Task<KvError> EnableAsync()
    {
        var hasNoPassword = Root.Auth.Users.GetValueOrDefault(AuthState.Root) is { Login.IsWithoutPassword: true };
        var error = hasNoPassword ? KvError.NoPasswordUser : KvError.None;
        while (!Root.Auth.IsEnabled)
        {
            if (error != KvError.None && !IsTemporary(error))
            {
                return error;
            }

            error = await TryEnableAsync().ConfigureAwait(false);
        }

        return KvError.None;
    }

    /// <remarks>All members do this at once. The requests have no user, so they fail as soon as one member has finished, and change nothing later.</remarks>
    private async Task<KvError> TryEnableAsync()
    {
        var hash = await EncodedHashAsync().ConfigureAwait(false);
        var root = Root;
        List<InternalRaftRequest> steps = [];
        if (!root.Auth.Users.ContainsKey(AuthState.Root))
        {
            steps.Add(new() { AuthUserAdd = new AuthUserAddRequest { Name = AuthState.Root, HashedPassword = hash } });
        }
        else if (root.GivenPasswords.Members.IsEmpty)
        {
            steps.Add(new() { AuthUserChangePassword = new AuthUserChangePasswordRequest { Name = AuthState.Root, HashedPassword = hash } });
        }

        steps.Add(new() { AuthUserGrantRole = new AuthUserGrantRoleRequest { User = AuthState.Root, Role = AuthState.Root } });
        steps.Add(new() { AuthEnable = new AuthEnableRequest() });
        foreach (var step in steps)
        {
            if (await node.ProposeAsync<object>(step).ConfigureAwait(false) is { Ok: false } failed)
            {
                return failed.Error;
            }
        }

        return KvError.None;
    }

    /// <summary>Tells the cluster with which password this member has started, unless it knows that. The entry applies a change.</summary>
    private async Task<KvError> RecordAsync()
    {
        while (true)
        {
            var given = await GivenAsync(Root).ConfigureAwait(false);
            if (Root.GivenPasswords.Members.Contains(given))
            {
                return KvError.None;
            }

            var entry = new RootPasswordGiven
            {
                MemberId = given.MemberId,
                MemberName = given.MemberName,
                Fingerprint = given.Fingerprint,
                HashedPassword = await EncodedHashAsync().ConfigureAwait(false),
            };
            var recorded = await node.Setup.Proposer.ProposeOwnAsync<object>(new InternalRaftRequest { RootPasswordGiven = entry }).ConfigureAwait(false);
            if (!IsTemporary(recorded.Error))
            {
                return recorded.Error;
            }
        }
    }

    /// <summary>Records the password once the last member is updated, so that the next start can tell a change. It ends with the node.</summary>
    private async Task RecordAfterUpdateAsync()
    {
        while (!node.Ended.IsCompleted)
        {
            if (CanRecord && await RecordAsync().ConfigureAwait(false) == KvError.None)
            {
                log.RootPasswordRecorded();
                return;
            }

            await Task.Delay(_updatePollInterval, clock).ConfigureAwait(false);
        }
    }

    private async Task<GivenPassword> GivenAsync(StoreRoot root)
    {
        if (_fingerprint is not { } fingerprint || !root.GivenPasswords.Fits(fingerprint))
        {
            _fingerprint = fingerprint = await HashAsync(root.GivenPasswords.Salt).ConfigureAwait(false);
        }

        return new GivenPassword(node.Status.Self.Value, node.Settings.Name, fingerprint);
    }

    private async Task<bool> IsStoredAsync(string text)
    {
        using var hasher = new PasswordHasher(node.Settings.Auth.BcryptCost);
        return await hasher.VerifyAsync(text, Root.Auth.Users.GetValueOrDefault(AuthState.Root)?.Login).ConfigureAwait(false) == true;
    }

    private async Task<string> EncodedHashAsync() => Convert.ToBase64String(Encoding.ASCII.GetBytes(await HashAsync(salt: null).ConfigureAwait(false)));

    private async Task<string> HashAsync(string? salt)
    {
        using var hasher = new PasswordHasher(node.Settings.Auth.BcryptCost);
        return (await hasher.HashAsync(password, salt).ConfigureAwait(false))!;         // a new hasher refuses nothing
    }
}
