using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Peers;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Opens new connections to the other members, and to this member's advertised client URLs. Thread-safe.</summary>
/// <remarks>An open connection outlives a wrong certificate, DNS record or firewall rule. Only a new one shows what the next restart will meet.</remarks>
internal sealed class NetworkChecks
{
    private static readonly TimeSpan _connectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Parts of the errors for an answer that is not TLS.</summary>
    private static readonly string[] _notTls = ["corrupted frame", "frame size", "wrong version number"];

    private readonly ProtocolContext _context;
    private readonly ConcurrentDictionary<NodeId, PeerChecks> _peers = new();
    private readonly ConcurrentDictionary<KvUrl, bool> _leadsHere = new();
    private readonly BackgroundCheck<string?> _clientUrls;

    public NetworkChecks(ProtocolContext context)
    {
        _context = context;
        _clientUrls = new BackgroundCheck<string?>(TestClientUrlsAsync, context.Clock);
    }

    /// <summary>Null for a member without peer URLs, or with its host's own transport.</summary>
    public PeerNetwork? Network => Transport?.Network as PeerNetwork;

    private PeerTransport? Transport => _context.Node().Setup.Transport as PeerTransport;

    private MemberSet Members => _context.Node().PublishedState.Current.Members;

    /// <summary>Whether an advertised client URL ends at one of this member's listeners, and not at a balancer that may have its own certificate.</summary>
    public bool LeadsHere(KvUrl url) => _context.Options.ClientListeners.Contains(url) || _leadsHere.GetValueOrDefault(url);

    /// <param name="maxAge">Applies to checks that have passed. The others are always repeated, so that a repair shows at once.</param>
    public Task RefreshAsync(TimeSpan maxAge)
    {
        var members = Members;
        foreach (var removed in _peers.Keys.Where(id => members.Find(id) is null))
        {
            _peers.TryRemove(removed, out _);
        }

        List<Task> checks = [_clientUrls.RefreshAsync(_clientUrls.Last is null ? maxAge : TimeSpan.Zero)];
        foreach (var member in members.All.Where(member => member.Id != _context.Node().Status.Self && Transport is not null))
        {
            var peer = _peers.GetOrAdd(member.Id, CreateChecks);
            var isConnected = IsConnected(member.Id);
            checks.Add(peer.Call.RefreshAsync(isConnected && peer.Call.Last is null ? maxAge : TimeSpan.Zero));
            checks.Add(isConnected ? Task.CompletedTask : peer.ClientPort.RefreshAsync(TimeSpan.Zero));
        }

        return Task.WhenAll(checks);
    }

    public void AddTo(HealthFigures health)
    {
        health.ClientUrlError = _clientUrls.Last ?? "";
        health.PeerRejection = Network?.RecentRejection ?? "";
        health.OtherCluster = Transport?.CallerOfOtherCluster ?? "";
        health.StrayExit = Network?.Exits.FindStray([.. Members.All.SelectMany(static member => member.PeerUrls)]) ?? "";
        health.ConnectedPeers.Add(_context.Node().Peers.Members.Where(IsConnected).Select(static peer => peer.Value));
        foreach (var (id, peer) in _peers.OrderBy(static pair => pair.Key.Value))
        {
            var urls = Members.Find(id)?.PeerUrls ?? [];
            if (_context.Node().Peers.ConnectedSince(id) is not { } since)
            {
                var error = peer.Call.Last ?? (peer.Call.Overdue is null ? "" : "it did not answer yet");
                var exit = Network?.Exits.Find(urls);
                health.BrokenLinks.Add(new LinkFigures
                {
                    Peer = id.Value,
                    Error = error,
                    IsClientPortOpen = peer.ClientPort.Last,
                    ExitReason = exit?.Reason ?? "",
                    ExitSecondsAgo = exit?.Age.TotalSeconds ?? 0,
                });
                continue;
            }

            Network?.Exits.Forget(urls, MonotonicTime.Now(_context.Clock).Since(since));
            if (peer.Call.Last is { } failure)
            {
                health.BrokenLinks.Add(new LinkFigures { Peer = id.Value, Error = failure });
            }
        }
    }

    /// <summary>Opens a TCP connection and closes it. A member logs nothing for that.</summary>
    /// <returns>The error, or whether the connection has ended on this machine.</returns>
    private static async Task<(string? Error, bool IsHere)> ConnectAsync(KvUrl url)
    {
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            using var deadline = new CancellationTokenSource(_connectTimeout);
            await socket.ConnectAsync(url.Host, url.Port, deadline.Token).ConfigureAwait(false);
            return (null, ((IPEndPoint)socket.LocalEndPoint!).Address.Equals(((IPEndPoint)socket.RemoteEndPoint!).Address));
        }
        catch (OperationCanceledException)
        {
            return ($"no answer within {_connectTimeout.TotalSeconds:0} s", false);
        }
        catch (SocketException failure) when (failure.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain)
        {
            return ("its name does not resolve", false);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return (failure.Message, false);
        }
    }

    private bool IsConnected(NodeId peer) => _context.Node().Peers.ConnectedSince(peer) is not null;

    private PeerChecks CreateChecks(NodeId peer) => new(new(() => CallAsync(peer), _context.Clock), new(() => IsClientPortOpenAsync(peer), _context.Clock));

    /// <summary>Returns the errors if no URL of the peer works. A peer that is connected may only have been busy, so it gets a second attempt.</summary>
    private async Task<string?> CallAsync(NodeId peer)
    {
        var urls = Members.Find(peer)?.PeerUrls ?? [];
        for (var attempt = 1; ; attempt++)
        {
            var errors = await Task.WhenAll(urls.Select(url => Transport!.TestCallAsync(url, peer))).ConfigureAwait(false);
            if (errors.Length == 0 || errors.Contains(null))
            {
                return null;
            }

            if (attempt == 2 || !IsConnected(peer))
            {
                return string.Join("; ", await Task.WhenAll(urls.Zip(errors, ExplainAsync)).ConfigureAwait(false));
            }
        }
    }

    private async Task<string?> ExplainAsync(string url, string? error)
    {
        if (error is null || KvUrl.ParseValid([url]) is not [{ IsUnix: false } target])
        {
            return error;
        }

        // A probe of a port that serves TLS would hide the rejection that its member reports, so it needs a sign that the port does not.
        var probing = BrokenLink.CauseOf(error) switch
        {
            LinkCause.Timeout => LinkProbe.ExplainTimeoutAsync(target, _context.Clock),
            LinkCause.Closed or LinkCause.Unknown when !target.IsTls => LinkProbe.TryOtherSchemeAsync(target, _context.Clock),
            _ when target.IsTls && _notTls.Any(text => error.Contains(text, StringComparison.Ordinal)) => LinkProbe.TryOtherSchemeAsync(target, _context.Clock),
            _ => Task.FromResult<string?>(null),
        };
        return await probing.ConfigureAwait(false) is { } cause ? $"{url}: {cause}" : error;
    }

    /// <summary>A URL that several members advertise says nothing about one of them. Nor does a loopback address about another machine.</summary>
    private async Task<bool> IsClientPortOpenAsync(NodeId peer)
    {
        var members = Members;
        if (members.Find(peer) is not { } member)
        {
            return false;
        }

        var ofOthers = members.All.Where(other => other.Id != peer).SelectMany(static other => other.ClientUrls);
        var isOnThisMachine = KvUrl.ParseValid(member.PeerUrls).All(static url => url.IsLocal);
        var urls = KvUrl.ParseValid(member.ClientUrls.Except(ofOthers)).Where(url => !url.IsUnix && (isOnThisMachine || !url.IsLocal));
        var results = await Task.WhenAll(urls.Select(ConnectAsync)).ConfigureAwait(false);
        return results.Any(static result => result.Error is null);
    }

    private async Task<string?> TestClientUrlsAsync()
    {
        if (!_context.HasOwnListeners || !_context.Listening.Task.IsCompleted)
        {
            return null;
        }

        var errors = await Task.WhenAll(_context.Options.AdvertiseClientUrls.Where(static url => !url.IsUnix).Select(TestClientUrlAsync)).ConfigureAwait(false);
        return errors.FirstOrDefault(static error => error is not null);
    }

    private async Task<string?> TestClientUrlAsync(KvUrl url)
    {
        var options = _context.Options;
        var onPort = options.ListenClientUrls.Concat(options.ListenClientHttpUrls).Where(listener => listener.Port == url.Port).ToList();
        if (onPort.Exists(listener => listener == url || (url.IsLocal && listener.IsTls == url.IsTls && listener.Overlaps(url))))
        {
            _leadsHere[url] = true;
            return null;
        }

        // On a machine of its own, a loopback address is usually a container's published port, which only the host can test.
        if (url.IsLocal && onPort.Count == 0 && !options.AdvertisePeerUrls.All(static peer => peer.IsLocal))
        {
            return null;
        }

        var (error, isHere) = await ConnectAsync(url).ConfigureAwait(false);
        _leadsHere[url] = isHere && onPort.Count > 0;
        if (isHere && onPort.Count > 0 && onPort.TrueForAll(listener => listener.IsTls != url.IsTls))
        {
            error = $"the member listens there with {onPort[0].Scheme}";
        }
        else if (error is not null && onPort.Count > 0 && !onPort.Exists(listener => listener.Overlaps(url)))
        {
            error = $"{error}; --listen-client-urls has only {string.Join(',', onPort)} for that port";
        }
        else if (isHere && options.ListenPeerUrls.Concat(options.ListenMetricsUrls).Any(listener => listener.Port == url.Port))
        {
            error = "that is the member's port for peers or metrics";
        }

        return error is null ? null : $"{url}: {error}";
    }

    private sealed record PeerChecks(BackgroundCheck<string?> Call, BackgroundCheck<bool> ClientPort);
}
