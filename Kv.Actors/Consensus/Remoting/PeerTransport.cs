using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Replication;

namespace Kv.Actors.Remoting;

/// <summary>Sends and receives messages between members over streams of an <see cref="IPeerNetwork"/>: two to each member, and two from each.</summary>
/// <remarks>
/// A member is gone when its streams to this member have ended and it is unreachable. The endpoint is notified at once, after all messages that the member
/// sent. Detecting a member that merely hangs is the endpoint's job.
/// </remarks>
internal sealed partial class PeerTransport : IPeerTransport, IPeerStreamServer, IAsyncDisposable
{
    /// <summary>The reason for refusing a member that has accepted another process in place of this one. Its messages are for that process.</summary>
    internal const string SecondProcess = "a second process of this member runs here, and the caller has accepted another";

    internal const string OtherCluster = "cluster ID mismatch";

    /// <summary>The reason for refusing a stream of a member of another lineage.</summary>
    internal const string OtherLineage = "lineage mismatch";

    private const int PromptBufferBytes = 4 * 1024, BulkBufferBytes = 64 * 1024;
    private const string OtherMember = "to field mismatch";

    /// <summary>The message size limit for senders without a cluster id, such as a joining member that requests the member list.</summary>
    private const int MaxUnidentifiedMessageBytes = 64 * 1024;

    /// <summary>
    /// The limit on outgoing connections, including those that answer member list requests, so that an unknown sender cannot make this member connect to many
    /// hosts.
    /// </summary>
    private const int MaxConnections = 100;

    /// <summary>Limit of bytes read from one stream and not yet processed by the endpoint.</summary>
    private const int MaxUnreadBytes = 1 << 20;

    /// <summary>Larger messages are decoded on the thread pool, because the reading thread may be the one that polls all sockets.</summary>
    private const int MaxPromptBytes = 64 * 1024;

    /// <summary>
    /// The time after which another process may take the place of a silent member. It pings once a second, and is checked every <see cref="CheckInterval"/>.
    /// </summary>
    private static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan EndpointTimeout = TimeSpan.FromSeconds(10);

    private readonly IPeerNetwork _network;
    private readonly TimeProvider _clock;
    private readonly long _queueBytes;
    private readonly TimeSpan _connectTimeout;
    private readonly ITimer _checking;
    private readonly ConcurrentDictionary<PeerConnection, bool> _connections = new();
    private readonly ConcurrentDictionary<InboundStream, bool> _inbound = new();
    private readonly ConcurrentDictionary<NodeId, bool> _ofOtherCluster = new();
    private readonly ConcurrentDictionary<NodeId, bool> _refusedBy = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, int> _streamsFrom = [];
    private readonly UnreachableMembers _unreachable = new();
    private readonly HeardProcesses _heard = new(GoneAfter);
    private ICanTell _endpoint = ActorRefs.Nobody;
    private Func<Stream, CancellationToken, Task>? _akka;
    private MemberState? _member;
    private OtherClusterCall? _otherCluster;
    private ILoggingAdapter _log = NoLogger.Instance;
    private (ClusterId Cluster, NodeId Self, ulong Incarnation) _identity;

    /// <summary>Creates the transport; it neither sends nor receives yet.</summary>
    /// <param name="network">Opens and accepts streams; disposed of with the transport.</param>
    /// <param name="connectTimeout">Time limit of one attempt to reach a member at one URL.</param>
    /// <param name="clock">For pauses and time-outs.</param>
    public PeerTransport(IPeerNetwork network, PeerLimits limits, TimeSpan connectTimeout, TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(limits);
        ArgumentNullException.ThrowIfNull(clock);
        (_network, _queueBytes, _connectTimeout, _clock) = (network, limits.QueueBytes, connectTimeout, clock);
        _checking = clock.CreateTimer(_ => CheckTimeouts(), null, CheckInterval, CheckInterval);
    }

    /// <summary>Listens for other members.</summary>
    /// <exception cref="IOException">An address cannot be bound; the message names it.</exception>
    public Task ListenAsync() => _network.ListenAsync(this);

    /// <inheritdoc/>
    public void Identify(ClusterId cluster, NodeId self, Incarnation incarnation)
    {
        lock (_gate)
        {
            _identity = (cluster, self, incarnation.Value);
        }
    }

    /// <inheritdoc/>
    public void Attach(ActorSystem system) => _log = Logging.GetLogger(system, nameof(PeerTransport));

    /// <inheritdoc/>
    public void DeliverTo(IActorRef endpoint) => Volatile.Write(ref _endpoint, endpoint);

    /// <inheritdoc/>
    public IPeerConnection Connect(ClusterMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        if (member.PeerUrls.IsDefaultOrEmpty || _connections.Count >= MaxConnections)
        {
            return NoPeerConnection.Instance;
        }

        var connection = new PeerConnection(this, member, _queueBytes, _clock);
        _connections.TryAdd(connection, true);
        return connection;
    }

    /// <summary>
    /// Returns why a stream of Akka.Remote is refused, or null. If not set, this member relies on its settings to protect it from any sender.
    /// </summary>
    internal Func<PeerStreamHead, string?>? AkkaGuard { get; set; }

    /// <summary>This member's lineage and peers; null before the node starts.</summary>
    internal MemberState? Member { get => Volatile.Read(ref _member); set => Volatile.Write(ref _member, value); }

    MemberState? IPeerStreamServer.Member => Member;

    /// <summary>Called every few seconds, on a timer's thread.</summary>
    internal Action? OnCheck { get; set; }

    internal IPeerNetwork Network => _network;

    /// <summary>The id of another cluster whose member has called this one in the last seconds, and its address; null without one.</summary>
    internal string? CallerOfOtherCluster =>
        Volatile.Read(ref _otherCluster) is { } call && _clock.GetElapsedTime(call.At).TotalSeconds < 5 ? $"{call.Cluster}, from {call.From}" : null;

    private NodeStatus? Status => Member?.Status;

    /// <summary>Whether a member's own messages come from this address.</summary>
    internal bool HasMemberAt(IPAddress address) => _inbound.Keys.Any(inbound => inbound.Head.From.Value != 0 && address.Equals(inbound.Head.Remote));

    /// <summary>Sets the handler for streams of other members' Akka.Remote; null refuses them.</summary>
    internal void ServeAkka(Func<Stream, CancellationToken, Task>? serve) => Volatile.Write(ref _akka, serve);

    /// <inheritdoc/>
    public string? WhyNot(PeerStreamHead head)
    {
        ArgumentNullException.ThrowIfNull(head);
        var (cluster, self, _) = Identity;
        if (head.Kind == PeerStreamKind.Akka && Volatile.Read(ref _akka) is null)
        {
            return "this member does not run Akka.Remote on its peer URLs: check akka.actor.provider and akka.remote.enabled-transports";
        }

        if (head.Kind == PeerStreamKind.Akka && AkkaGuard?.Invoke(head) is { } distrusted)
        {
            return distrusted;
        }

        if (cluster.Value != 0 && head.Cluster.Value != 0 && head.Cluster != cluster)
        {
            Volatile.Write(ref _otherCluster, new OtherClusterCall(head.Cluster, head.Remote, _clock.GetTimestamp()));
            return OtherCluster;
        }

        if (IsOfOtherLineage(head))
        {
            return head.Kind == PeerStreamKind.Prompt ? null : OtherLineage;               // its pings let the two find out which one must stop
        }

        if (self.Value != 0 && head.To.Value != 0 && head.To != self)
        {
            return $"{OtherMember}: member {head.To} was called, but {self} runs here; this is temporary if one has just replaced the other";
        }

        if (head.Distrust is not null)
        {
            return WhyNotStranger(head);
        }

        if (_refusedBy.ContainsKey(head.From))
        {
            return SecondProcess;
        }

        return head.IsReversed && WasRemoved(head) ? RemovedMember : Instead(head)?.ToString();
    }

    /// <inheritdoc/>
    public async Task ServeAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended)
    {
        ArgumentNullException.ThrowIfNull(head);
        ArgumentNullException.ThrowIfNull(stream);
        if (head.Kind == PeerStreamKind.Akka)
        {
            await (Volatile.Read(ref _akka)?.Invoke(stream, ended) ?? Task.CompletedTask).ConfigureAwait(false);
            return;
        }

        if (head.IsReversed)
        {
            await SendReversedAsync(head, stream, ended).ConfigureAwait(false);
            return;
        }

        _hasBeenCalled = true;
        await ReceiveAsync(head, stream, remote, ended).ConfigureAwait(false);
    }

    /// <summary>Delivers the messages of a stream until it ends.</summary>
    private async Task ReceiveAsync(PeerStreamHead head, Stream stream, string remote, CancellationToken ended)
    {
        var isStranger = head.Distrust is not null;
        var hadStarted = Member is not null && (head.From.Value == 0 || IsOfOtherLineage(head));       // otherwise a stranger would have been refused
        head = isStranger || IsOfOtherLineage(head) ? head with { Cluster = default, From = default } : head;      // it must not count as that member
        var isBulk = head.IsBulk;
        var reader = new PeerFrameReader(
            stream, isBulk ? BulkBufferBytes : PromptBufferBytes, head.Cluster.Value == 0 ? MaxUnidentifiedMessageBytes : PeerFrame.MaxBytes, shares: !isBulk);
        using var inbound = new InboundStream(head, remote, stream, reader, CancellationTokenSource.CreateLinkedTokenSource(ended));
        _inbound.TryAdd(inbound, true);
        Spoke(inbound);
        Began(head.From);
        try
        {
            var reading = isStranger ? ReadStrangerAsync(reader, hadStarted, inbound.Ended) : ReadAsync(head, reader, inbound.Ended);
            await reading.ConfigureAwait(false);
        }
        catch (InvalidDataException wrong)
        {
            _log.Warning("closing a peer stream: remote-addr {0} remote-peer-id {1}: {2}", remote, head.From, wrong.Message);
        }
        catch (Exception broken) when (broken is IOException or OperationCanceledException or ObjectDisposedException)
        {
            _log.Debug("a peer stream ended: remote-addr {0} remote-peer-id {1}: {2}", remote, head.From, broken.Message);
        }
        finally
        {
            _inbound.TryRemove(inbound, out _);
            Ended(head);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _checking.DisposeAsync().ConfigureAwait(false);
        await _disposed.CancelAsync().ConfigureAwait(false);
        foreach (var connection in _connections.Keys)
        {
            connection.Close();
        }

        foreach (var inbound in _inbound.Keys)
        {
            inbound.End();
        }

        await _network.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Opens a stream at one URL within the timeout.</summary>
    internal async Task<Stream> ConnectAsync(string url, PeerStreamKind kind, NodeId to, CancellationToken cancel)
    {
        // Member lists are asked and answered without ids, since the other side may be of another lineage.
        var (cluster, self, incarnation) = to.Value == 0 ? default : Identity;
        var (lineage, basis) = to.Value == 0 ? default : Status?.Lineage.Tag ?? default;
        var head = new PeerStreamHead(kind, cluster, self, to) { Incarnation = incarnation, Lineage = lineage, LineageBasis = basis };
        var isRefused = false;
        try
        {
            return await CallAsync(url, head, cancel).ConfigureAwait(false);
        }
        catch (EtcdPeerException)
        {
            Endpoint.Tell(new RaftCommand.EtcdFound(url), ActorRefs.NoSender);
            throw;
        }
        catch (IOException refused) when (refused.Message.Contains(OtherMember, StringComparison.Ordinal))
        {
            Endpoint.Tell(new PeerCommand.OtherMemberAt(url), ActorRefs.NoSender);
            throw;
        }
        catch (IOException refused) when (refused is UntrustedListenerException || refused.Message.Contains(NoCredential, StringComparison.Ordinal))
        {
            if (kind == PeerStreamKind.Prompt)
            {
                await PingStrangerAsync(url, to, cancel).ConfigureAwait(false);
            }

            throw;
        }
        catch (IOException refused) when (to.Value != 0 && refused.Message.EndsWith(RemovedMember, StringComparison.Ordinal))
        {
            Endpoint.Tell(new PeerMessage.Removed { Cluster = cluster, From = to, To = self, Lineage = new LineageTag(lineage, basis) }, ActorRefs.NoSender);
            throw;
        }
        catch (IOException refused) when (RunningMember.In(refused.Message) is { } other && other.Member == self)
        {
            isRefused = true;
            Endpoint.Tell(new PeerCommand.Refused(to, other), ActorRefs.NoSender);
            throw;
        }
        finally
        {
            SetRefused(to, isRefused);
        }
    }

    /// <summary>While a member refuses this process, its calls must fail. It then sends to the other process, over that one's reversed streams.</summary>
    private void SetRefused(NodeId by, bool isRefused)
    {
        if (!isRefused)
        {
            _refusedBy.TryRemove(by, out _);
            return;
        }

        _refusedBy[by] = true;
        foreach (var inbound in _inbound.Keys.Where(inbound => inbound.Head.From == by))
        {
            inbound.End();
        }
    }

    /// <summary>Opens a new stream to a member and closes it, as a test. It does not name this member, so it has no effect there.</summary>
    /// <returns>The error; null if the member has accepted the stream.</returns>
    internal async Task<string?> TestCallAsync(string url, NodeId to)
    {
        try
        {
            var head = new PeerStreamHead(PeerStreamKind.Prompt, Identity.Cluster, From: default, to);
            var stream = await CallAsync(url, head, _disposed.Token).ConfigureAwait(false);
            await stream.DisposeAsync().ConfigureAwait(false);
            return null;
        }
        catch (Exception failure) when (PeerStreamWriter.IsEnd(failure))
        {
            return failure.Message;
        }
    }

    private async Task<Stream> CallAsync(string url, PeerStreamHead head, CancellationToken cancel)
    {
        using var deadline = new CancellationTokenSource(_connectTimeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancel);
        try
        {
            return await _network.ConnectAsync(url, head, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"{url} did not answer within {_connectTimeout.TotalSeconds:0.#} s");
        }
    }

    /// <summary>Reports that messages in flight to a member may be lost.</summary>
    internal void Lost(NodeId member)
    {
        if (member.Value != 0)
        {
            Endpoint.Tell(new RaftCommand.Unreachable(member.Value), ActorRefs.NoSender);
        }
    }

    /// <summary>Reports that a member answers at none of its URLs.</summary>
    internal void Unreachable(PeerConnection connection, Exception reason)
    {
        var (member, urls) = (connection.Member.Id, string.Join(',', connection.Member.PeerUrls));
        if (member.Value != 0 && _unreachable.Failed(member, MonotonicTime.Now(_clock)))
        {
            LogUnreachable(member, urls, reason);
        }

        // Bitnami's container waits for this error field. Logged once, until the member is reached again.
        if (member.Value != 0 && reason.Message.EndsWith(OtherCluster, StringComparison.Ordinal) && _ofOtherCluster.TryAdd(member, true))
        {
            _log.Warning(
                "request sent was ignored by remote peer due to cluster ID mismatch",
                [("remote-peer-id", member), ("remote-peer-urls", urls), ("local-member-cluster-id", Identity.Cluster), ("error", OtherCluster)]);
        }

        _log.Debug("member {0} is unreachable at {1}: {2}", member, urls, reason.Message);
        NotifyIfGone(member);
    }

    /// <summary>Reports that a stream to a member is open.</summary>
    internal void Reached(NodeId member)
    {
        _unreachable.Reached(member);
        _ofOtherCluster.TryRemove(member, out _);
    }

    internal void Closed(PeerConnection connection) => _connections.TryRemove(connection, out _);

    /// <summary>Warns, unless the cluster has a leader and the member may be in a rolling restart.</summary>
    private void LogUnreachable(NodeId member, string urls, Exception reason)
    {
        const string Message = "prober detected unhealthy status";
        (string, object?)[] fields =
        [
            ("round-tripper-name", "ROUND_TRIPPER_RAFT_MESSAGE"), ("remote-peer-id", member),
            ("remote-peer-urls", urls), ("rtt", "0s"), ("error", reason.Message),
        ];
        if (Status?.Raft.Leader > 0 && _unreachable.MayBeRestarting(member, MonotonicTime.Now(_clock)))
        {
            _log.Info(Message, fields);
        }
        else
        {
            _log.Warning(Message, fields);
        }
    }

    private ICanTell Endpoint => Volatile.Read(ref _endpoint);

    private (ClusterId Cluster, NodeId Self, ulong Incarnation) Identity
    {
        get
        {
            lock (_gate)
            {
                return _identity;
            }
        }
    }

    /// <summary>Whether a member of another lineage opens a stream. Akka.Remote's streams name no member; the store decides who is in that cluster.</summary>
    private bool IsOfOtherLineage(PeerStreamHead head) =>
        head.From.Value != 0 && Status is { } status && !status.Lineage.Matches(new LineageTag(head.Lineage, head.LineageBasis));

    private async Task ReadAsync(PeerStreamHead head, PeerFrameReader reader, CancellationToken ended)
    {
        var unread = 0;
        bool? wasInDoubt = null;
        while (await reader.ReadAsync(ended).ConfigureAwait(false) is { Length: > 0 } bytes)
        {
            if (bytes.Length > MaxPromptBytes)
            {
                await Task.Yield();
            }

            var (endpoint, message) = (Endpoint, PeerWire.Decode(bytes));
            if (HeardProcesses.ShowsDoubt(message) is { } isInDoubt && isInDoubt != wasInDoubt)
            {
                wasInDoubt = isInDoubt;
                lock (_gate)
                {
                    _heard.Doubts(head.From, head.Incarnation, isInDoubt);
                }
            }

            endpoint.Tell(message, ActorRefs.NoSender);
            unread += bytes.Length;
            if (unread > MaxUnreadBytes)
            {
                await WaitForEndpointAsync(ended).ConfigureAwait(false);
                unread = 0;
            }
        }
    }

    /// <summary>The endpoint's mailbox is unbounded, so nothing is read while the endpoint is behind. That applies backpressure to the sender.</summary>
    private async Task WaitForEndpointAsync(CancellationToken ended)
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Endpoint.Tell(new PeerCommand.Barrier(passed), ActorRefs.NoSender);
        try
        {
            await passed.Task.WaitAsync(EndpointTimeout, _clock, ended).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new IOException($"this member did not process the stream's messages within {EndpointTimeout.TotalSeconds:0} s");
        }
    }

    private void Began(NodeId from)
    {
        lock (_gate)
        {
            _streamsFrom[from.Value] = _streamsFrom.GetValueOrDefault(from.Value) + 1;
        }

        foreach (var connection in ConnectionsTo(from))
        {
            connection.Retry();
        }
    }

    private void Ended(PeerStreamHead head)
    {
        var from = head.From;
        lock (_gate)
        {
            if (--_streamsFrom[from.Value] == 0)
            {
                _streamsFrom.Remove(from.Value);
            }

            if (!_inbound.Keys.Any(other => other.Head.From == from && other.Head.Incarnation == head.Incarnation))
            {
                _heard.Ended(from, head.Incarnation);
            }
        }

        NotifyIfGone(from);
    }

    /// <summary>Returns the process that is accepted instead of the one that opens a stream; null if that one is accepted.</summary>
    private RunningMember? Instead(PeerStreamHead head)
    {
        if (head.From.Value == 0)
        {
            return null;                                       // a joining member that has no id yet
        }

        lock (_gate)
        {
            if (head.IsUnproven)
            {
                return _heard.FindOther(head.From, head.Incarnation, MonotonicTime.Now(_clock));
            }

            if (_heard.Instead(head.From, head.Incarnation, MonotonicTime.Now(_clock)) is { } other)
            {
                return other;
            }
        }

        foreach (var silent in _inbound.Keys.Where(inbound => inbound.Head.From == head.From && inbound.Head.Incarnation != head.Incarnation))
        {
            silent.End();                                      // if its process is still alive, it must reconnect
        }

        return null;
    }

    private void Spoke(InboundStream inbound)
    {
        var from = inbound.Head.From;
        var urls = string.Join(',', ConnectionsTo(from).SelectMany(static connection => connection.Member.PeerUrls).Distinct());
        var seen = inbound.Remote.LastIndexOf(':') is > 0 and var port
            ? inbound.Remote[..port].Replace("::ffff:", "", StringComparison.Ordinal)
            : inbound.Remote;
        lock (_gate)
        {
            _heard.Spoke(from, inbound.Head.Incarnation, urls.Length == 0 ? seen : $"{urls}, seen from {seen}", MonotonicTime.Now(_clock));
        }
    }

    private void NotifyIfGone(NodeId member)
    {
        if (member.Value == 0 || ConnectionsTo(member).Any(static connection => !connection.IsDown))
        {
            return;
        }

        lock (_gate)
        {
            if (_streamsFrom.ContainsKey(member.Value))
            {
                return;
            }
        }

        Endpoint.Tell(new PeerCommand.Disconnected(member), ActorRefs.NoSender);
    }

    private IEnumerable<PeerConnection> ConnectionsTo(NodeId member) =>
        _connections.Keys.Where(connection => connection.Member.Id == member && !connection.IsClosing);

    private void CheckTimeouts()
    {
        OnCheck?.Invoke();
        foreach (var connection in _connections.Keys)
        {
            connection.CheckTimeouts();
        }

        foreach (var inbound in _inbound.Keys)
        {
            if (Identity.Cluster is { Value: not 0 } own && inbound.Head.Cluster.Value != 0 && inbound.Head.Cluster != own)
            {
                inbound.End();                                 // accepted before this member knew its cluster: the next attempt is refused, with the reason
            }
            else if (inbound.CheckTimeouts())
            {
                Spoke(inbound);
            }
        }
    }

    private sealed record OtherClusterCall(ClusterId Cluster, IPAddress? From, long At);
}
