using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Apply;

/// <content>Applies the entries of <see cref="DataVersion.HasLogouts"/>: the root password with which a member starts, and a logout.</content>
internal sealed partial class StateMachine
{
    private GivenPasswords _givenPasswords = GivenPasswords.None;

    private ApplyResult GiveRootPassword(RootPasswordGiven entry)
    {
        if (!_givenPasswords.Fits(entry.Fingerprint))
        {
            return new ApplyResult(null, KvError.AuthOldRevision);         // another member has chosen the salt in the meantime
        }

        var given = new GivenPassword(entry.MemberId, entry.MemberName, entry.Fingerprint);
        if (_givenPasswords.IsChange(given, _members))
        {
            var change = new AuthUserChangePasswordRequest { Name = AuthState.Root, HashedPassword = entry.HashedPassword };
            _auth = AuthChanges.Apply(_auth, change).Value ?? _auth;
        }

        _givenPasswords = _givenPasswords.With(given, _members);
        _dataVersion = Math.Max(_dataVersion, DataVersion.HasLogouts);
        return new ApplyResult(new EmptyResponse(), KvError.None);
    }

    private ApplyResult LogOut(RequestHeader header)
    {
        _dataVersion = Math.Max(_dataVersion, DataVersion.HasLogouts);
        return Change(AuthChanges.LogOut(_auth, header.User, header.Login), new EmptyResponse());
    }
}
