namespace Kv.Actors.Extensions;

/// <summary>Makes an extension a cluster singleton: it runs on the leader and is stopped when the member is no longer the leader.</summary>
/// <remarks>
/// A disconnected leader notices this after an election timeout, and until then two instances may run. Writes that must not happen twice need a condition
/// in their transaction, such as <see cref="KvTxn.IfUnchanged"/> on the key that holds the position.
/// Name the class in <c>kv.extensions</c>. If an application starts it with <c>ActorOf</c>, it is refused, except in the only member of a store.
/// </remarks>
/// <example><code>
/// [RunsOnLeader]
/// class Cleaner : ReceiveActor
/// {
///     public Cleaner(KvContext kv)
///     {
///         ReceiveAsync&lt;string>(_ => kv.CommitAsync(new KvTxn().Delete(KeyRange.Prefix("tmp/"))));
///         Context.System.Scheduler.ScheduleTellRepeatedly(TimeSpan.Zero, TimeSpan.FromHours(1), Self, "clean", Self);
///     }
/// }
/// </code></example>
[AttributeUsage(AttributeTargets.Class)]
public sealed class RunsOnLeaderAttribute : Attribute;
