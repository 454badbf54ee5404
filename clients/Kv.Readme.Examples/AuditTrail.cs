using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Readme.Examples;

/// <summary>Records each change under <c>config/</c> exactly once. It needs the package Kv.Actors.</summary>
public sealed class AuditTrail : ReceiveActor
{
    public AuditTrail(KvContext kv) => kv.Consume("audit", KeyRange.Prefix("config/"), (change, context) =>
        context.Put($"audit/{change.Revision}/{change.Key}", $"{change.Kind}, {change.Value.Length} bytes"));
}
