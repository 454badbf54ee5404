using Kv.Actors.Membership;

namespace Kv.Gateway.Common;

/// <summary>A member's health, for protocols that report it in their own form. A figure is null if the member has not reported it.</summary>
/// <param name="IsReachable">Whether the reporting member, or one that it has asked, is connected to it.</param>
/// <param name="IsHealthy">Whether it answers, and its data is recent.</param>
/// <param name="DataAge">The time since its data was last known to be current.</param>
internal sealed record MemberHealth(ClusterMember Member, bool IsReachable, bool IsHealthy, ulong? Term, ulong? CommitIndex, TimeSpan? DataAge);
