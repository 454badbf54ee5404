using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client.Administration;

/// <summary>Manages the members of a cluster, like <c>etcdctl member</c> and <c>move-leader</c>.</summary>
/// <remarks>Change one member at a time. To replace a member, add the new one as a learner, promote it once it has the data, and remove the old one.</remarks>
/// <example><code>
/// foreach (var member in await kv.Cluster.ListMembersAsync())
/// {
///     Console.WriteLine(member);                           // 8e9e05c52164694d kv-1: http://10.0.0.1:2380, http://10.0.0.1:2379
///     if (!member.IsLearner &amp;&amp; member.ClientUrls.Count == 0) { Console.WriteLine($"{member.Name} at {member.PeerUrls[0]} has not started"); }
/// }
///
/// var added = await kv.Cluster.AddLearnerAsync("http://10.0.0.4:2380");          // AddMemberAsync adds a voter instead
/// // Start it now: --initial-cluster-state existing, and list it with the others in --initial-cluster.
/// await kv.Cluster.PromoteLearnerAsync(added.Id);
/// await kv.Cluster.MoveLeaderAsync(added.Id);
/// await kv.Cluster.UpdateMemberAsync(added.Id, "http://kv-4:2380");
/// await kv.Cluster.RemoveMemberAsync(0x8e9e05c52164694d);
/// await kv.Cluster.AddMemberAsync("http://10.0.0.5:2380");
/// </code></example>
public class KvCluster
{
    private readonly KvConnection? _connection;

    internal KvCluster(KvConnection connection) => _connection = connection;

    /// <summary>Creates a mock for unit tests.</summary>
    protected KvCluster()
    {
    }

    private KvConnection Connection => _connection ?? throw StandIn.Exception(nameof(KvCluster));

    /// <summary>Lists the members.</summary>
    public virtual async Task<IReadOnlyList<KvMember>> ListMembersAsync(CancellationToken cancellationToken = default) =>
        [.. (await Connection.CallAsync(AdministrationRpcs.MemberList, new MemberListRequest { Linearizable =
            true }, cancellationToken).ConfigureAwait(false)).Members.Select(Of)];

    /// <summary>Adds a voting member. Until it has started, it counts as a member that does not respond.</summary>
    /// <param name="peerUrls">The URL for the other members; separate several with commas.</param>
    /// <param name="cancellationToken">Cancels the call; the change may still be applied.</param>
    /// <returns>The member with its id. Then start its server with <c>--initial-cluster-state existing</c>.</returns>
    public virtual Task<KvMember> AddMemberAsync(string peerUrls, CancellationToken cancellationToken = default) =>
        AddAsync(peerUrls, isLearner: false, cancellationToken);

    /// <summary>Adds a learner, a member without a vote that first receives the data.</summary>
    /// <inheritdoc cref="AddMemberAsync"/>
    public virtual Task<KvMember> AddLearnerAsync(string peerUrls, CancellationToken cancellationToken = default) =>
        AddAsync(peerUrls, isLearner: true, cancellationToken);

    /// <summary>Promotes a learner to a voting member.</summary>
    /// <exception cref="KvException">It does not have all data yet: try again later.</exception>
    public virtual Task PromoteLearnerAsync(ulong id, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.MemberPromote, new MemberPromoteRequest { ID = id }, cancellationToken);

    /// <summary>Changes the URLs at which the other members reach a member.</summary>
    /// <param name="id">The member.</param>
    /// <param name="peerUrls">As for <see cref="AddMemberAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the call; the change may still be applied.</param>
    public virtual Task UpdateMemberAsync(ulong id, string peerUrls, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.MemberUpdate, new MemberUpdateRequest { ID = id, PeerURLs = { Urls(peerUrls) } }, cancellationToken);

    /// <summary>Removes a member permanently. It cannot rejoin the cluster with its old data.</summary>
    public virtual Task RemoveMemberAsync(ulong id, CancellationToken cancellationToken = default) =>
        Connection.CallAsync(AdministrationRpcs.MemberRemove, new MemberRemoveRequest { ID = id }, cancellationToken);

    /// <summary>Transfers leadership to another member. The client finds the current leader among its endpoints and the members' addresses.</summary>
    /// <exception cref="KvException">There is no such member, or it has no vote.</exception>
    public virtual async Task MoveLeaderAsync(ulong id, CancellationToken cancellationToken = default)
    {
        if (!await TryMoveLeaderAsync(Connection.Endpoints.Select(static endpoint => endpoint.ToString()), id, cancellationToken).ConfigureAwait(false))
        {
            var members = await ListMembersAsync(cancellationToken).ConfigureAwait(false);
            if (!await TryMoveLeaderAsync(members.SelectMany(static member => member.ClientUrls), id, cancellationToken).ConfigureAwait(false))
            {
                throw new KvUnavailableException(
                    "The leader does not answer, neither at the client's endpoints nor at the members' client URLs.", mayBeApplied: false);
            }
        }
    }

    private static string[] Urls(string text)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(text);
        return text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    private static KvMember Of(Member member) =>
        new() { Id = member.ID, Name = member.Name, PeerUrls = [.. member.PeerURLs], ClientUrls = [.. member.ClientURLs], IsLearner = member.IsLearner };

    private async Task<KvMember> AddAsync(string peerUrls, bool isLearner, CancellationToken cancellationToken)
    {
        var request = new MemberAddRequest { PeerURLs = { Urls(peerUrls) }, IsLearner = isLearner };
        return Of((await Connection.CallAsync(AdministrationRpcs.MemberAdd, request, cancellationToken).ConfigureAwait(false)).Member);
    }

    /// <summary>Sends the request to all endpoints at once, because only the leader accepts it. Returns false if none of them is the leader.</summary>
    private async Task<bool> TryMoveLeaderAsync(IEnumerable<string> endpoints, ulong id, CancellationToken cancellationToken)
    {
        var answers = endpoints.Select(endpoint =>
            Connection.To(endpoint).CallAsync(AdministrationRpcs.MoveLeader, new MoveLeaderRequest { TargetID = id }, cancellationToken));
        await foreach (var answer in Task.WhenEach(answers).ConfigureAwait(false))
        {
            try
            {
                await answer.ConfigureAwait(false);
                return true;
            }
            catch (KvException refusal)
                when (refusal is KvUnavailableException { MayBeApplied: false } || refusal.ServerMessage.Contains("not leader", StringComparison.Ordinal))
            {
                // It is not the leader.
            }
        }

        return false;
    }
}

/// <summary>A member of a cluster.</summary>
public sealed class KvMember
{
    /// <summary>Its id, in hex as etcdctl prints it: <c>{member.Id:x}</c>.</summary>
    public ulong Id { get; init; }

    /// <summary>Its name; empty until it has started.</summary>
    public string Name { get; init; } = "";

    /// <summary>Addresses for the other members.</summary>
    public IReadOnlyList<string> PeerUrls { get; init; } = [];

    /// <summary>Addresses for clients; none until it has started.</summary>
    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>Whether it has no vote.</summary>
    public bool IsLearner { get; init; }

    /// <summary>Id in hex, name and addresses.</summary>
    public override string ToString() =>
        $"{Id:x} {(Name.Length > 0 ? Name : "(not started)")}{(IsLearner ? ", learner" : "")}: {string.Join(", ", PeerUrls.Concat(ClientUrls))}";
}
