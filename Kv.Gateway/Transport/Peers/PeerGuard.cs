using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Gateway.Config;
using Kv.Persistence.Io;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Peers;

/// <summary>
/// Decides who may use the peer port of a protected member, which is one with authentication or client certificates. It gathers the credentials, and
/// <see cref="PeerTrust"/> has the rules for keys. Thread-safe.
/// </summary>
/// <remarks>Members prove their keys even without protection, so that their streams stay open when authentication is enabled.</remarks>
internal sealed partial class PeerGuard : IAsyncDisposable
{
    /// <summary>Is part of the error if the process at a member's URL is not that member.</summary>
    public const string WrongListener = "has not proved that it is this member";

    private const string ProtectedHeader = "X-Kv-Protected";
    private const int MaxAdmitted = 64;

    private const string Distrust = $"{PeerTransport.NoCredential} for a cluster with authentication or client certificates. {Remedy}";

    private const string Remedy = "A member needs root's current password in ETCD_ROOT_PASSWORD if it has lost member/kvactors-key, "
        + "lacks the backup that the others have restored, or is new and cannot be called at its peer URL. "
        + "Release 0.5.0 cannot return once all members are updated";

    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(1);

    private readonly KvSettings _settings;
    private readonly bool _hasRootPassword;
    private readonly IPeerLogins _logins;
    private readonly PeerCertificateRule _certificates;
    private readonly PeerViews _views;
    private readonly PeriodicTimer _timer;
    private readonly TimeProvider _clock;
    private readonly ConditionalWeakTable<Stream, OpenStream> _streams = [];
    private ImmutableList<Admission> _admitted = [];
    private IPeerStreamServer? _server;
    private KeySurvey? _survey;
    private Task _checking = Task.CompletedTask;

    /// <summary>Reads or creates the member's key. The data directory must be locked.</summary>
    /// <param name="logins">Disposed with the guard.</param>
    public PeerGuard(KvSettings settings, KvServerOptions options, IPeerLogins logins, TimeProvider clock)
    {
        (_settings, _logins, _clock) = (settings, logins, clock);
        _hasRootPassword = options.RootPassword is not null;
        IDisk disk = settings.UnsafeNoFsync ? new UnsyncedDisk(PhysicalDisk.Instance) : PhysicalDisk.Instance;
        var hasTls = options.ListenClientUrls.Concat(options.ListenClientHttpUrls).Any(static url => url.IsTls);
        var hasClientCertificates = options.ClientTls.ClientCertAuth || (hasTls && options.ClientTls.IsMutual);
        Key = PeerKey.Open(disk, settings.DataDir);
        _views = new PeerViews(disk, settings.DataDir, _hasRootPassword || hasClientCertificates);
        _certificates = new PeerCertificateRule(settings.PeerTls, options.ClientTls);
        _timer = new PeriodicTimer(_checkInterval, clock);
    }

    public PeerKey Key { get; }

    /// <summary>The member's state; null before its node starts.</summary>
    public MemberState? Member => Volatile.Read(ref _server)?.Member;

    private PeerView View => _views.Of(Member);

    private bool IsOn => View.IsProtected || (_views.IsSuspected && Member is not { IsPublished: true });

    /// <summary>A state that is not current yet may lack the users.</summary>
    private bool CertificatesIdentify => _certificates.Identifies(hasUsers: _hasRootPassword || View.Auth is not { IsEnabled: false });

    private PeerTrust Trust
    {
        get
        {
            var view = View;
            var admitted = Volatile.Read(ref _admitted).Where(admission => admission.HoldsIn(view.Auth));
            return new PeerTrust(view.Members, [.. admitted.Select(static admission => admission.Key)], _survey?.Reports ?? [])
            {
                IsRestored = Member is { } member && IsRestored(member, view.Auth),
            };
        }
    }

    /// <summary>Begins to follow a member's state.</summary>
    /// <param name="getKeys">Requests <see cref="KeySurvey.Path"/> at a peer URL.</param>
    public void Start(IPeerStreamServer server, Func<string, CancellationToken, Task<PeerPage>> getKeys)
    {
        var timeout = _settings.ElectionTimeout + TimeSpan.FromSeconds(0.5);       // less than the caller waits for its stream
        _survey = new KeySurvey(getKeys, () => Member?.Identity.BackupSecret ?? "", timeout, _clock);
        Volatile.Write(ref _server, server);
        _checking = CheckAsync();
    }

    /// <summary>Ends a stream, within seconds, when its other side is no longer accepted.</summary>
    /// <returns>Stops the watching, after which the action is not called. The collection of the stream stops it too.</returns>
    public IDisposable Watch(Stream stream, Func<bool> isAccepted, Action end)
    {
        var open = new OpenStream(isAccepted, end);
        _streams.AddOrUpdate(stream, open);
        return open;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _checking.WaitAsync(2 * _checkInterval, _clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);      // the disk may hang
        _logins.Dispose();
    }

    /// <summary>A member that has joined may not have the secret. Until it is published, it has to trust the members that it was told about.</summary>
    private static bool IsRestored(MemberState member, AuthState? auth)
    {
        if (member.Status.Lineage.Origin is not (LineageOrigin.Restore or LineageOrigin.RestoreAtStart))
        {
            return false;
        }

        var hasRestoredSecret = member.Identity is { BackupSecret.Length: > 0, InitialMembers.IsEmpty: false };
        return hasRestoredSecret || auth is null || (member.IsPublished && RestoreSecret.Of(auth).Length > 0);
    }

    private static bool HasCertificate(HttpContext context) => context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null;

    /// <summary>Asks the other members for their keys, unless a condition holds already.</summary>
    private async Task<bool> HoldsAfterSurveyAsync(Func<bool> condition, CancellationToken cancel)
    {
        var others = View.Members.All.Where(member => member.Id != Member?.Status.Self);
        return condition() || (_survey is { } survey && await survey.AskUntilAsync(others, condition, cancel).ConfigureAwait(false));
    }

    private async Task CheckAsync()
    {
        var isRunning = true;
        while (isRunning)
        {
            isRunning = await _timer.WaitForNextTickAsync().ConfigureAwait(false);
            await Task.Yield();                                // the last round must not block the thread that stops the member
            TrySave();
            if (isRunning && IsOn)
            {
                await EndRefusedStreamsAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task EndRefusedStreamsAsync()
    {
        var refused = _streams.Select(static pair => pair.Value).Where(static open => open.IsRefused).ToList();
        await HoldsAfterSurveyAsync(() => !refused.Exists(static open => open.IsRefused), CancellationToken.None).ConfigureAwait(false);
        foreach (var open in refused)
        {
            open.EndIfRefused();
        }
    }

    private void TrySave()
    {
        try
        {
            if (Member is { } member)
            {
                _views.Save(member);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return;                                            // the member reports a full or failing disk itself, and the next round tries again
        }
    }

    private sealed class OpenStream(Func<bool> isAccepted, Action end) : IDisposable
    {
        private readonly Lock _gate = new();
        private volatile bool _isOver;

        public bool IsRefused => !_isOver && !isAccepted();

        public void EndIfRefused()
        {
            using var locked = _gate.EnterScope();
            if (IsRefused)
            {
                _isOver = true;
                end();
            }
        }

        public void Dispose()
        {
            using var locked = _gate.EnterScope();
            _isOver = true;
        }
    }

    /// <summary>A key that came with an administrator's password. It counts until that password changes.</summary>
    /// <param name="User">The administrator; null if authentication was not enabled yet.</param>
    private sealed record Admission(string Key, AuthUser? User)
    {
        public bool HoldsIn(AuthState? auth) => User is null
            ? auth is { IsEnabled: false }
            : auth?.Users.GetValueOrDefault(User.Name) is { IsAdmin: true } current && current.Login == User.Login;
    }
}
