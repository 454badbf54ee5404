using System.Net;
using System.Net.Sockets;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Gateway.Commands.Recover;

/// <summary>Asks the other members of a stopped member whether they have a leader, at their peer URLs and with its peer certificate.</summary>
/// <remarks>It uses only requests that released members answer, and that change nothing there.</remarks>
internal sealed class FormerPeers : IAsyncDisposable
{
    /// <summary>The health page reports an alarm instead of the leader, unless it is excluded.</summary>
    private const string HealthPath = "/health?exclude=NOSPACE&exclude=CORRUPT";

    /// <summary>Election timeouts for which a member without a leader is asked again. The stopped member may have been its leader until just now.</summary>
    private const int ElectionTimeouts = 3;

    private static readonly PeerReport _leaderless = new(PeerState.Leaderless, "runs without a leader: stop it before you start this member");

    private readonly MemberRecovery _recovery;
    private readonly KvSettings _settings;
    private readonly MemberIdentity? _identity;
    private readonly TimeProvider _clock;
    private readonly PeerNetwork _network;

    public FormerPeers(MemberRecovery recovery, TimeProvider clock)
    {
        _recovery = recovery;
        _settings = recovery.Settings;
        _identity = recovery.Identity;
        _clock = clock;
        var withoutListeners = _settings with { ListenPeerUrls = [] };         // the certificates are then needed only if a member answers
        _network = new PeerNetwork(withoutListeners, new ListenSockets(false, false), TextResponses.NotFound, NullLogger.Instance, clock);
    }

    /// <summary>Asks all of them at once. Each request ends after the request timeout.</summary>
    /// <returns>A report for each member, whose text begins with its name.</returns>
    public async Task<IReadOnlyList<PeerReport>> AskAsync()
    {
        var members = _recovery.OtherMembers().Where(static member => !member.PeerUrls.IsDefaultOrEmpty);
        return await Task.WhenAll(members.OrderBy(static member => member.Label, StringComparer.Ordinal).Select(AskMemberAsync)).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _network.DisposeAsync();

    private static PeerReport Unknown(string reason) => new(PeerState.Unknown, $"could not be asked: {reason}");

    private async Task<PeerReport> AskMemberAsync(ClusterMember member)
    {
        var reports = await Task.WhenAll(member.PeerUrls.Select(url => AskThroughElectionAsync(url, member.IsLearner))).ConfigureAwait(false);
        var worst = reports.MaxBy(static report => report.State)!;
        return worst with { Text = $"{member.Label} {worst.Text}" };
    }

    private async Task<PeerReport> AskThroughElectionAsync(string url, bool isLearner)
    {
        var began = _clock.GetTimestamp();
        while (true)
        {
            var report = await AskOnceAsync(url, isLearner).ConfigureAwait(false);
            var isLast = _clock.GetElapsedTime(began) >= ElectionTimeouts * _settings.ElectionTimeout;
            if (isLast || report.State is PeerState.Gone or PeerState.HasLeader)
            {
                return report;
            }

            await Task.Delay(_settings.ElectionTimeout, _clock).ConfigureAwait(false);
        }
    }

    private async Task<PeerReport> AskOnceAsync(string url, bool isLearner)
    {
        using var timeout = new CancellationTokenSource(_settings.RequestTimeout, _clock);
        PeerPage? members = null;
        try
        {
            members = await _network.GetPageAsync(url, "/members", timeout.Token).ConfigureAwait(false);
            var settled = await CheckServerAsync(url, members, timeout.Token).ConfigureAwait(false);
            return settled ?? await AskHealthAsync(url, isLearner, timeout.Token).ConfigureAwait(false);
        }
        catch (PeerTlsException failure)
        {
            return Unknown($"TLS failed: {failure.Message}");
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            var reason = failure is IOException ? failure.Message : FormattableString.Invariant($"timeout after {_settings.RequestTimeout.TotalSeconds:0.#} s");
            var isLocalFailure = failure.GetBaseException() is SocketException { SocketErrorCode: SocketError.AddressNotAvailable or SocketError.AccessDenied };
            return members is not null || isLocalFailure ? Unknown(reason) : new PeerReport(PeerState.Gone, $"does not answer: {reason}");
        }
    }

    /// <summary>Returns the report for a server that is not a started member of this cluster; null for one that is.</summary>
    private async Task<PeerReport?> CheckServerAsync(string url, PeerPage members, CancellationToken cancel)
    {
        if (members.Cluster is not { } cluster)
        {
            return members.Body.StartsWith(PeerNetwork.Starting, StringComparison.Ordinal)
                ? new PeerReport(PeerState.Leaderless, "is starting")
                : new PeerReport(PeerState.Gone, $"does not answer: another server responds at its URL, with status {(int)members.Status}");
        }

        if (_identity is not null && cluster != _identity.Cluster.ToString())
        {
            return new PeerReport(PeerState.Gone, $"does not answer: its URL belongs to another cluster, {cluster}");
        }

        // A member may be restored after the others, which then already serve.
        if (_recovery.Restores && await HasOtherLineageAsync(url, cancel).ConfigureAwait(false))
        {
            return new PeerReport(PeerState.Gone, "runs in another lineage");
        }

        return null;
    }

    /// <summary>Requests the health page, which makes a linearizable read. A learner has no other way to notice a silent leader.</summary>
    private async Task<PeerReport> AskHealthAsync(string url, bool isLearner, CancellationToken cancel)
    {
        PeerPage health;
        try
        {
            health = await _network.GetPageAsync(url, HealthPath, cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (isLearner)
        {
            return _leaderless;
        }

        if (health.Status == HttpStatusCode.OK)
        {
            return new PeerReport(PeerState.HasLeader, "runs and has a leader");
        }

        var reason = health.Field("reason") ?? $"status {(int)health.Status}";
        return isLearner || reason == HealthEndpoints.NoLeader ? _leaderless : Unknown($"it runs, but its health check fails: {reason}");
    }

    /// <summary>Requests a stream to a member that does not exist. A member checks the lineage before the receiver, and names the first mismatch.</summary>
    private async Task<bool> HasOtherLineageAsync(string url, CancellationToken cancel)
    {
        if (_identity is null)
        {
            return false;
        }

        var (lineage, basis) = _identity.Lineage.Tag;
        var head = new PeerStreamHead(PeerStreamKind.Bulk, _identity.Cluster, _identity.Member, new NodeId(ulong.MaxValue))
        {
            Lineage = lineage,
            LineageBasis = basis,
        };
        try
        {
            var stream = await _network.ConnectAsync(url, head, cancel).ConfigureAwait(false);
            await stream.DisposeAsync().ConfigureAwait(false);
            return false;
        }
        catch (IOException refused)
        {
            return refused.Message.EndsWith(PeerTransport.OtherLineage, StringComparison.Ordinal);
        }
    }
}
