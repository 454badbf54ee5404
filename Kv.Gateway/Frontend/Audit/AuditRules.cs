using Google.Protobuf;

namespace Kv.Gateway.Audit;

/// <summary>The facts about an HTTP API that the audit log needs.</summary>
/// <param name="ChangesByGet">Whether a GET of a path asks for a change. Such a request is recorded even if it is refused.</param>
/// <param name="ServiceOf">Returns the name of the service that a key belongs to; null for other keys.</param>
internal sealed record AuditRules(Func<string, bool> ChangesByGet, Func<ByteString, string?> ServiceOf)
{
    /// <summary>The rules of an API that has no services, and in which a GET only reads.</summary>
    public static AuditRules Default { get; } = new(static _ => false, static _ => null);
}
