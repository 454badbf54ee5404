namespace Kv.Actors.Extensions;

/// <summary>Reports whether this member is the leader. See <see cref="KvContext.SubscribeToLeadership"/>.</summary>
/// <param name="IsLeader">Whether it is the leader.</param>
/// <param name="Term">Raft's term, which is different for each leader.</param>
/// <example><code>
/// class Lamp : ReceiveActor
/// {
///     public Lamp(KvContext kv)
///     {
///         Receive&lt;KvLeadership>(now => Console.WriteLine(now.IsLeader ? $"leads in term {now.Term}" : "follows"));
///         kv.SubscribeToLeadership(Self);
///     }
/// }
/// </code></example>
public sealed record KvLeadership(bool IsLeader, long Term);
