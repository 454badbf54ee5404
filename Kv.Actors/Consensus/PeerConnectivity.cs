using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Connectivity of each peer: connected since, last heard, round-trip time.</summary>
/// <remarks>
/// There is one writer, which passes in the time; any thread may read.
/// <code>
///  Follow([2, 3])                 2, 3: not connected
///  t=1  Heard(2)                  2 connected since 1
///  t=4  Heard(2)                  2 connected since 1
///  t=9  Silent(for 4 s) -> [2]    2: not connected
/// </code>
/// </remarks>
public sealed class PeerConnectivity
{
    private static readonly TimeSpan _late = TimeSpan.FromMilliseconds(20);

    private volatile Peer[] _peers = [];                       // few enough for a linear search
    private long _appendsReceived;
    private long _appendsSent;
    private long _lossesToLeader;

    /// <summary>The number of appends, including empty ones, that leaders have sent to this member.</summary>
    public long AppendsReceived => Volatile.Read(ref _appendsReceived);

    /// <summary>The number of appends, including empty ones, that this member has sent as leader.</summary>
    public long AppendsSent => Volatile.Read(ref _appendsSent);

    /// <summary>The number of times that messages to the leader, such as forwarded writes, may have been lost.</summary>
    internal long LossesToLeader => Volatile.Read(ref _lossesToLeader);

    /// <summary>The other members, by ascending id.</summary>
    public IEnumerable<NodeId> Members => _peers.Select(static peer => peer.Id);

    /// <summary>Number of members connected now.</summary>
    public int ConnectedCount => _peers.Count(static peer => peer.ConnectedSince != MonotonicTime.Never);

    /// <summary>The time since when a member has been continuously connected; null if it is not connected or unknown.</summary>
    public MonotonicTime? ConnectedSince(NodeId member) =>
        Find(_peers, member) is { } peer && peer.ConnectedSince is var since && since != MonotonicTime.Never ? since : null;

    /// <summary>Whether a member has been continuously connected since <paramref name="moment"/>.</summary>
    public bool IsConnectedSince(NodeId member, MonotonicTime moment) => ConnectedSince(member) is { } since && since <= moment;

    /// <summary>Returns the candidate that has been continuously connected the longest; null if none is connected.</summary>
    public NodeId? LongestConnected(IEnumerable<NodeId> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        var (longest, best) = ((NodeId?)null, MonotonicTime.Never);
        foreach (var member in members)
        {
            if (ConnectedSince(member) is { } since && (longest is null || since < best))
            {
                (longest, best) = (member, since);
            }
        }

        return longest;
    }

    /// <summary>Time at which a member was last heard from; null if never.</summary>
    public MonotonicTime? LastHeard(NodeId member) =>
        Find(_peers, member) is { } peer && peer.LastHeard is var last && last != MonotonicTime.Never ? last : null;

    /// <summary>The number of times that a member fell silent without closing its connections.</summary>
    internal int SilencesOf(NodeId member) => Find(_peers, member)?.Silences ?? 0;

    /// <summary>The number of times that a member's connections have ended.</summary>
    internal int DisconnectsOf(NodeId member) => Find(_peers, member)?.Disconnects ?? 0;

    /// <summary>Round-trip time of a member's last ping; null if none was answered.</summary>
    public TimeSpan? RoundTrip(NodeId member) => Latency(member) is { Count: > 0 } latency ? latency.Last : null;

    /// <summary>Round-trip times of a member's pings.</summary>
    public PeerLatency Latency(NodeId member) => Find(_peers, member)?.Latency ?? PeerLatency.None;

    /// <summary>
    /// Longest round trip of a member's pings in the last minute, and the number of seconds in which one was late; null when the member is not
    /// connected or has answered none.
    /// </summary>
    /// <remarks>A ping is late if it takes 20 ms more than twice the shortest round trip, so distance alone does not make a member late.</remarks>
    public (TimeSpan Longest, int LateSeconds)? LastMinute(NodeId member, MonotonicTime now) =>
        Find(_peers, member) is { } peer && peer.ConnectedSince != MonotonicTime.Never ? peer.Recent.Read(now, (2 * peer.Latency.Least) + _late) : null;

    /// <summary>Replaces the list of members; the state of those that stay is kept.</summary>
    public void Follow(IEnumerable<NodeId> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        var (known, peers) = (_peers, new List<Peer>());
        foreach (var id in members)
        {
            peers.Add(Find(known, id) ?? new Peer(id));
        }

        peers.Sort(static (a, b) => a.Id.Value.CompareTo(b.Id.Value));
        _peers = [.. peers];
    }

    /// <summary>Records that a member was heard from.</summary>
    /// <returns>Whether the member was not connected before.</returns>
    public bool Heard(NodeId member, MonotonicTime now)
    {
        if (Find(_peers, member) is not { } peer)
        {
            return false;
        }

        peer.LastHeard = now;
        if (peer.ConnectedSince != MonotonicTime.Never)
        {
            return false;
        }

        peer.ConnectedSince = now;
        return true;
    }

    /// <summary>Records that a member answered a ping.</summary>
    public void Answered(NodeId member, TimeSpan roundTrip, MonotonicTime now)
    {
        if (Find(_peers, member) is not { } peer)
        {
            return;
        }

        peer.Latency = peer.Latency.With(roundTrip);
        if (now.Since(peer.ConnectedSince) >= roundTrip)       // otherwise the ping had to wait for the connection
        {
            peer.Recent.Add(roundTrip, now);
        }
    }

    /// <summary>Counts an append that was received. From any thread.</summary>
    public void CountAppendReceived() => Interlocked.Increment(ref _appendsReceived);

    /// <summary>Counts an append that was sent. From any thread.</summary>
    public void CountAppendSent() => Interlocked.Increment(ref _appendsSent);

    /// <summary>Adds one to <see cref="LossesToLeader"/>. From any thread.</summary>
    internal void CountLossToLeader() => Interlocked.Increment(ref _lossesToLeader);

    /// <summary>Marks connected members as lost that were silent for <paramref name="limit"/>, and returns them.</summary>
    /// <returns>The members that were marked as lost.</returns>
    public IReadOnlyList<NodeId> Silent(MonotonicTime now, TimeSpan limit)
    {
        List<NodeId>? lost = null;
        foreach (var peer in _peers)
        {
            if (peer.ConnectedSince != MonotonicTime.Never && now.Since(peer.LastHeard) >= limit)
            {
                peer.ConnectedSince = MonotonicTime.Never;
                peer.Silences++;
                (lost ??= []).Add(peer.Id);
            }
        }

        return lost ?? (IReadOnlyList<NodeId>)[];
    }

    /// <summary>Marks a member as lost, as its connections have ended.</summary>
    /// <returns>Whether it was connected.</returns>
    public bool Disconnected(NodeId member)
    {
        if (Find(_peers, member) is not { } peer || peer.ConnectedSince == MonotonicTime.Never)
        {
            return false;
        }

        peer.ConnectedSince = MonotonicTime.Never;
        peer.Disconnects++;
        return true;
    }

    private static Peer? Find(Peer[] peers, NodeId member)
    {
        foreach (var peer in peers)
        {
            if (peer.Id == member)
            {
                return peer;
            }
        }

        return null;
    }

    private sealed class Peer(NodeId id)
    {
        public NodeId Id { get; } = id;

        public RecentRoundTrips Recent { get; } = new();

        public int Silences { get; set; }

        public int Disconnects { get; set; }

        private long _connectedSince = long.MaxValue;
        private long _lastHeard = long.MaxValue;
        private volatile PeerLatency _latency = PeerLatency.None;

        public MonotonicTime ConnectedSince
        {
            get => new(Volatile.Read(ref _connectedSince));
            set => Volatile.Write(ref _connectedSince, value.Nanoseconds);
        }

        public MonotonicTime LastHeard
        {
            get => new(Volatile.Read(ref _lastHeard));
            set => Volatile.Write(ref _lastHeard, value.Nanoseconds);
        }

        public PeerLatency Latency
        {
            get => _latency;
            set => _latency = value;
        }
    }
}
