using System.Collections.Immutable;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>One proposed change of the membership. <c>Apply/ConfChangeMapper.cs</c> converts it to a log entry.</summary>
/// <param name="Id">The member that the change applies to.</param>
internal abstract record MemberChange(NodeId Id)
{
    /// <summary>Default limit of learners, as in etcd's flag.</summary>
    public const int DefaultMaxLearners = 1;

    /// <summary>Adds a member.</summary>
    /// <param name="Member">The member's record; its name is empty unless it is an initial member.</param>
    /// <param name="MaxLearners">
    /// The learner limit of the proposing member. It is stored in the entry, so that members with different flags reach the same result. etcd uses each
    /// member's own flag and asks operators to keep them equal.
    /// </param>
    public sealed record Add(ClusterMember Member, int MaxLearners = DefaultMaxLearners) : MemberChange(Member.Id)
    {
        /// <summary>Creates the addition of a member to a cluster whose replicas do not count towards the limit of learners.</summary>
        public static Add To(MemberSet members, ClusterMember member, int maxLearners)
        {
            var limit = member.IsReplica ? int.MaxValue : (long)maxLearners + members.Replicas.Count();
            return new Add(member, (int)Math.Min(limit, int.MaxValue));
        }
    }

    /// <summary>Promotes a learner to a voter.</summary>
    public sealed record Promote(NodeId Id) : MemberChange(Id);

    /// <summary>Removes a member permanently.</summary>
    public sealed record Remove(NodeId Id) : MemberChange(Id)
    {
        /// <summary>
        /// Whether automatic joins at the member's URLs are blocked until a member is added there explicitly. Since
        /// <see cref="Apply.DataVersion.RemembersRemovals"/>.
        /// </summary>
        public bool StaysOut { get; init; }
    }

    /// <summary>Changes a member's peer URLs.</summary>
    public sealed record Update(NodeId Id, ImmutableArray<string> PeerUrls) : MemberChange(Id);

    /// <summary>An entry that cannot be decoded as a change; it is refused.</summary>
    public sealed record Unreadable(NodeId Id) : MemberChange(Id);

    /// <summary>
    /// Encodes the entry's context: a member's record in etcd's field names, with etcd's <c>isPromote</c> and this service's
    /// <c>maxLearners</c> and <c>staysOut</c>.
    /// </summary>
    public byte[] ToContext() => this switch
    {
        Add add => Json(add.Member.Record() with { MaxLearners = add.Member.IsLearner ? add.MaxLearners : null }),
        Promote => Json(new MemberJson(Id.Value, null) { IsPromote = true }),
        Update update => Json(new MemberJson(Id.Value, update.PeerUrls)),
        Remove { StaysOut: true } => Json(new MemberJson(Id.Value, null) { StaysOut = true }),
        _ => [],
    };

    /// <summary>Reads an addition or a promotion. An addition without a context is one of etcd's old promotions.</summary>
    public static MemberChange ReadAdd(NodeId id, bool isLearner, ReadOnlySpan<byte> context)
    {
        if (context.IsEmpty)
        {
            return isLearner ? new Unreadable(id) : new Promote(id);
        }

        if (Parse(context) is not { } read)
        {
            return new Unreadable(id);
        }

        return read.IsPromote == true
            ? new Promote(id)
            : new Add(ClusterMember.From(read) with { Id = id, IsLearner = isLearner }, read.MaxLearners ?? DefaultMaxLearners);
    }

    /// <summary>Reads a removal. The context may be that of a member that replaces this one.</summary>
    public static MemberChange ReadRemove(NodeId id, ReadOnlySpan<byte> context) =>
        new Remove(id) { StaysOut = !context.IsEmpty && Parse(context) is { StaysOut: true } };

    /// <summary>Reads a change of peer URLs.</summary>
    public static MemberChange ReadUpdate(NodeId id, ReadOnlySpan<byte> context) =>
        Parse(context) is { PeerUrls: { } urls } ? new Update(id, [.. urls]) : new Unreadable(id);

    private static byte[] Json(MemberJson record) => MemberJson.Bytes(record.Write);

    private static MemberJson? Parse(ReadOnlySpan<byte> context)
    {
        try
        {
            return MemberJson.Read(MemberJson.Parse(context));
        }
        catch (JsonException)
        {
            return null;                                       // every member reads the same bytes and refuses them in the same way
        }
    }
}
