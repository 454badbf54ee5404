using System.Collections.Immutable;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>A member of the cluster: id, name, URLs, and whether it is a learner.</summary>
/// <param name="Id">Id of the member.</param>
/// <param name="Name">Empty until the member has started and published itself.</param>
/// <param name="PeerUrls">As registered.</param>
/// <param name="ClientUrls">Empty until published.</param>
/// <param name="IsLearner">Replicates but does not vote.</param>
public sealed record ClusterMember(
    NodeId Id,
    string Name,
    ImmutableArray<string> PeerUrls,
    ImmutableArray<string> ClientUrls,
    bool IsLearner)
{
    /// <summary>The <see cref="Key"/> of a member whose network has none. No process can prove it.</summary>
    internal const string NoKey = "none";

    /// <summary>The newest data version that the member's program supports: <see cref="Apply.DataVersion"/>.</summary>
    public int DataVersion { get; init; } = 1;

    /// <summary>Whether it is a learner that serves clients, and that automatic membership leaves alone. Since data version 5.</summary>
    internal bool IsReplica { get; init; }

    /// <summary>The fingerprint of the public key with which the member proves itself to its peers; empty until it has published one.</summary>
    /// <remarks>Release 0.5.0 publishes none, and drops those of the other members.</remarks>
    internal string Key { get; init; } = "";

    /// <summary>Whether the member has served without a key, as release 0.5.0 does.</summary>
    internal bool HasServedWithoutKey => Key.Length == 0 && InitialCluster.IsBootstrapped(this);

    /// <summary><see cref="KeyMemoryBytes"/> as it is published and stored: positive from a member of 0.3.0, negated from later ones.</summary>
    /// <remarks>0.3.0 stops the cluster's writes at the lowest positive number, even a learner's. It stores a negative one, but ignores it.</remarks>
    internal long PublishedKeyMemory { get; init; }

    /// <summary>The limit for the memory of keys that the member has last published; 0 if it has published none.</summary>
    internal long KeyMemoryBytes => Math.Abs(PublishedKeyMemory);

    /// <summary>Whether the member's release raises and clears the alarm for memory when it leads.</summary>
    internal bool ManagesMemoryAlarm => PublishedKeyMemory < 0;

    /// <summary>Names the member in messages: <c>kv-1 (http://10.0.0.1:2380, id 8211f1d0f64f3269)</c>.</summary>
    internal string Label => $"{(Name.Length > 0 ? Name : "unnamed")} ({(PeerUrls.IsDefaultOrEmpty ? "" : $"{string.Join(' ', PeerUrls)}, ")}id {Id})";

    /// <summary>Whether the member has one of these peer URLs.</summary>
    internal bool IsAt(IEnumerable<string> peerUrls) => !PeerUrls.IsDefault && PeerUrls.Intersect(peerUrls).Any();

    /// <summary>Writes the record of bucket <c>members</c>: JSON in etcd's field names.</summary>
    public byte[] ToJson() => MemberJson.Bytes(Record().Write);

    /// <summary>Reads what <see cref="ToJson"/> wrote.</summary>
    /// <exception cref="JsonException">The bytes are not such a record.</exception>
    public static ClusterMember FromJson(ReadOnlySpan<byte> json) => From(MemberJson.Read(MemberJson.Parse(json)));

    internal static ClusterMember From(MemberJson read) =>
        new(new NodeId(read.Id), read.Name ?? "", [.. read.PeerUrls ?? []], [.. read.ClientUrls ?? []], read.IsLearner ?? false)
        {
            DataVersion = read.DataVersion ?? 1,
            PublishedKeyMemory = read.KeyMemoryBytes ?? 0,
            IsReplica = read is { IsReplica: true, IsLearner: true },
            Key = read.Key ?? "",
        };

    internal MemberJson Record() => new(Id.Value, PeerUrls.IsDefault ? [] : PeerUrls)
    {
        IsLearner = IsLearner ? true : null,
        Name = Name.Length == 0 ? null : Name,
        ClientUrls = ClientUrls.IsDefaultOrEmpty ? null : ClientUrls,
        DataVersion = DataVersion == 1 ? null : DataVersion,
        KeyMemoryBytes = PublishedKeyMemory == 0 ? null : PublishedKeyMemory,
        IsReplica = IsReplica ? true : null,
        Key = Key.Length == 0 ? null : Key,
    };
}

/// <summary>The members of the cluster and the ids of removed members. Immutable: every change gives a new set.</summary>
/// <remarks>Source: docs/reference/semantics/membership.md §2. Members are listed by ascending id.</remarks>
public sealed class MemberSet
{
    /// <summary>The set without members.</summary>
    public static readonly MemberSet Empty =
        new(ImmutableSortedDictionary<ulong, ClusterMember>.Empty, ImmutableSortedDictionary<ulong, ImmutableArray<string>>.Empty);

    private readonly ImmutableSortedDictionary<ulong, ClusterMember> _members;
    private readonly ImmutableSortedDictionary<ulong, ImmutableArray<string>> _removed;       // with the peer URLs at which automatic joins are blocked

    private MemberSet(ImmutableSortedDictionary<ulong, ClusterMember> members, ImmutableSortedDictionary<ulong, ImmutableArray<string>> removed)
    {
        _members = members;
        _removed = removed;
        ServingCount = members.Values.Count(static member => !member.IsLearner || member.IsReplica);
        VotersByKeyMemory = [.. members.Values.Where(static member => !member.IsLearner).OrderByDescending(static member => member.KeyMemoryBytes)];
    }

    /// <summary>All members by ascending id.</summary>
    public IEnumerable<ClusterMember> All => _members.Values;

    /// <summary>Ids of members that were removed; they can never join again.</summary>
    public IEnumerable<NodeId> Removed => _removed.Keys.Select(static id => new NodeId(id));

    /// <summary>Number of members, learners included.</summary>
    public int Count => _members.Count;

    /// <summary>The voters by their limit for the memory of keys, the largest first.</summary>
    internal ImmutableArray<ClusterMember> VotersByKeyMemory { get; }

    /// <summary>The number of members that take writes from clients: the voters and the replicas.</summary>
    internal int ServingCount { get; }

    /// <summary>The voters and the plain learners, by ascending id.</summary>
    internal IEnumerable<ClusterMember> WithoutReplicas => All.Where(static member => !member.IsReplica);

    /// <summary>The replicas, by ascending id.</summary>
    internal IEnumerable<ClusterMember> Replicas => All.Where(static member => member.IsReplica);

    /// <summary>Whether a member may run release 0.5.0 or an older one. It stays true for a moment after the last one is updated.</summary>
    internal bool HasOlderRelease => All.Any(static member => member.HasServedWithoutKey);

    /// <summary>Whether a member is a replica.</summary>
    internal bool IsReplica(NodeId id) => Find(id) is { IsReplica: true };

    /// <summary>The member with this id, or null.</summary>
    public ClusterMember? Find(NodeId id) => _members.GetValueOrDefault(id.Value);

    /// <summary>Names a member in messages; by its id alone if it is not in the set.</summary>
    internal string Label(NodeId id) => Find(id)?.Label ?? id.ToString();

    /// <summary>Whether this id belonged to a member that was removed.</summary>
    public bool WasRemoved(NodeId id) => _removed.ContainsKey(id.Value);

    /// <summary>
    /// Whether automatic joins at one of these URLs are blocked: an operator removed the member there, and no member has been added there since.
    /// </summary>
    public bool IsLeftOut(IEnumerable<string> peerUrls) => _removed.Values.Any(left => left.Intersect(peerUrls).Any());

    /// <summary>The peer URLs of a removed member at which automatic joins are blocked; empty if they are allowed.</summary>
    public ImmutableArray<string> LeftOutUrls(NodeId removed) => _removed.GetValueOrDefault(removed.Value, []);

    /// <summary>Adds a member, or replaces the one with the same id.</summary>
    public MemberSet With(ClusterMember member)
    {
        var removed = _removed;
        foreach (var (id, urls) in _removed)
        {
            if (!urls.IsEmpty && !member.PeerUrls.IsDefault && urls.Intersect(member.PeerUrls).Any())
            {
                removed = removed.SetItem(id, []);
            }
        }

        return new MemberSet(_members.SetItem(member.Id.Value, member), removed);
    }

    /// <summary>Removes a member and remembers its id.</summary>
    /// <param name="id">The member.</param>
    /// <param name="staysOut">Whether to block automatic joins at its URLs.</param>
    public MemberSet Without(NodeId id, bool staysOut = false) =>
        new(_members.Remove(id.Value), _removed.SetItem(id.Value, staysOut && Find(id) is { } leaving ? leaving.PeerUrls : []));

    /// <summary>Remembers an id as removed, as a checkpoint lists it.</summary>
    /// <param name="leftOutUrls">See <see cref="LeftOutUrls"/>.</param>
    public MemberSet WithRemoved(NodeId id, ImmutableArray<string> leftOutUrls) => new(_members, _removed.SetItem(id.Value, leftOutUrls));
}
