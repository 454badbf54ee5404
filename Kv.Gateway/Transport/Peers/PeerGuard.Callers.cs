using System.Collections.Immutable;
using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Gateway.Http;

namespace Kv.Gateway.Peers;

/// <content>The processes that call this member.</content>
internal sealed partial class PeerGuard
{
    /// <summary>Checks the credentials of a request for a stream. The caller proves its key only after the upgrade.</summary>
    public async Task<CheckedCaller> CheckCallerAsync(HttpContext context, PeerStreamHead head, KeyHandshake handshake)
    {
        if (View.IsProtected)
        {
            context.Response.Headers[ProtectedHeader] = "true";
        }

        var key = PeerKey.FingerprintOf(handshake.CallerKey);
        var isForThisMember = (head.To.Value != 0 && head.To == Member?.Status.Self) || IsOwnUrl(handshake.Target);
        var hasPassword = false;
        if (!IsOn || IsAccepted())
        {
            return new CheckedCaller(head with { IsUnproven = key.Length > 0 }, IsAccepted);
        }

        try
        {
            hasPassword = key.Length > 0 && await TryAdmitAsync(context, key).ConfigureAwait(false);
        }
        catch (IOException later)
        {
            return new CheckedCaller(head, IsAccepted) { Postponed = later.Message };
        }

        // Streams for member lists work without a credential, so they need not wait for the other members.
        var isForMemberLists = head.From.Value == 0 && head.Kind != PeerStreamKind.Akka;
        var isAccepted = isForMemberLists ? IsAccepted() : await HoldsAfterSurveyAsync(IsAccepted, context.RequestAborted).ConfigureAwait(false);
        return new CheckedCaller(head with { Distrust = isAccepted ? null : Distrust, IsUnproven = key.Length > 0 }, IsAccepted);

        bool IsAccepted()
        {
            if (key.Length > 0 && (isForThisMember || hasPassword) && Trust.AcceptsCaller(key, head.From))
            {
                return true;
            }

            // The streams of Akka.Remote name no member. Those of release 0.5.0 are checked by their address.
            var isOlderRelease = key.Length == 0 && (head.Kind == PeerStreamKind.Akka ? Trust.HasHeardOlderRelease : Trust.AcceptsCaller(key, head.From));
            return isOlderRelease || (head.HasCertificate && CertificatesIdentify);
        }
    }

    /// <summary>Whether a request for a page has a peer certificate or an administrator's password, or needs neither.</summary>
    public async Task<bool> AllowsPageAsync(HttpContext context)
    {
        if (!IsOn || (HasCertificate(context) && CertificatesIdentify))
        {
            return true;
        }

        if (context.Request.Path == ExitNotices.Path && IsFromMember(context))
        {
            return true;
        }

        try
        {
            return View.Auth is { IsEnabled: true } auth && await _logins.FindAdministratorAsync(context, auth).ConfigureAwait(false) is not null;
        }
        catch (IOException)
        {
            return false;                                      // too many logins are waiting
        }
    }

    /// <summary>Serves <see cref="KeySurvey.Path"/>: it proves this member's key to any caller, and lists the other keys to a member.</summary>
    public Task AnswerKeysAsync(HttpContext context)
    {
        var body = Encoding.UTF8.GetBytes(_survey!.Format(Key.Fingerprint, IsFromMember(context) ? Trust.Keys : []));
        KeyHandshake.Read(context.Request).Answer(context.Response, Key, StatusCodes.Status200OK, body);
        return TextResponses.Write(context, StatusCodes.Status200OK, TextResponses.Text, body, noSniff: true);
    }

    /// <summary>Whether a member has signed a request for a page. Such a request can be repeated, so it must be harmless.</summary>
    private bool IsFromMember(HttpContext context)
    {
        var handshake = KeyHandshake.Read(context.Request);
        var key = PeerKey.FingerprintOf(handshake.CallerKey);
        return key.Length > 0 && IsOwnUrl(handshake.Target) && Trust.AcceptsCaller(key, default) && handshake.IsSigned(context.Request);
    }

    /// <summary>Akka.Remote writes host names in lower case.</summary>
    private bool IsOwnUrl(string url) =>
        _settings.AdvertisePeerUrls.Contains(url, StringComparer.OrdinalIgnoreCase) || (Member is { } member && MemberAt(url) == member.Status.Self);

    /// <summary>Returns the member that has a peer URL; 0 for none.</summary>
    private NodeId MemberAt(string url) =>
        View.Members.All.FirstOrDefault(member => member.PeerUrls.Contains(url, StringComparer.OrdinalIgnoreCase))?.Id ?? default;

    /// <summary>Accepts a key from now on if its request has an administrator's password.</summary>
    /// <exception cref="IOException">The password cannot be verified now.</exception>
    private async Task<bool> TryAdmitAsync(HttpContext context, string key)
    {
        if (context.Request.Headers.Authorization.Count == 0 || (View.Auth is null && Member is null))
        {
            return false;
        }

        var auth = View.Auth ?? throw new IOException("this member cannot verify a password before it has applied its log");
        var user = auth.IsEnabled ? await _logins.FindAdministratorAsync(context, auth).ConfigureAwait(false) : null;
        var isAdmitted = auth.IsEnabled ? user is not null : _logins.HasOwnPassword(context);
        if (isAdmitted)
        {
            var admission = new Admission(key, user);
            ImmutableInterlocked.Update(ref _admitted, all => [.. all.Where(old => old.Key != key).TakeLast(MaxAdmitted - 1), admission]);
        }

        return isAdmitted;
    }
}

/// <summary>The result of checking a request for a stream.</summary>
/// <param name="Head">Its head, with the reason if the caller is a stranger.</param>
/// <param name="IsAccepted">Tells whether the caller still counts as a member.</param>
internal sealed record CheckedCaller(PeerStreamHead Head, Func<bool> IsAccepted)
{
    /// <summary>Why the caller has to call again later; null if it need not.</summary>
    public string? Postponed { get; init; }
}
