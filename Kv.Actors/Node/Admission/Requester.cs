using Kv.Actors.Overload;

namespace Kv.Actors.Admission;

/// <summary>The sender of a request.</summary>
/// <param name="User">The authenticated user; empty without one.</param>
/// <param name="Call">The protocol's object for the call or its connection, which <paramref name="Reader"/> reads.</param>
internal readonly record struct Requester(RequesterKind Kind, string User, object Call, CallReader Reader)
{
    private static readonly CallReader _names = new(static name => (string)name, static _ => CancellationToken.None);

    public static Requester Member { get; } = InProcess(RequesterKind.Member, "this member");

    /// <summary>Identifies the client in log lines and for the limit of leases.</summary>
    public string Name => User.Length == 0 ? Reader.OriginOf(Call) : $"{User} at {Reader.OriginOf(Call)}";

    /// <summary>The object whose requests share their turns in a queue.</summary>
    public object Client => Reader.ConnectionOf(Call) ?? Reader.OriginOf(Call);

    /// <summary>A health check is not shed, because its service would be reported as failed.</summary>
    public CallTime Time => Kind == RequesterKind.HealthCheck ? CallTime.Patient : Reader.TimeOf(Call);

    /// <summary>Creates a requester that has no connection, and never stops waiting.</summary>
    public static Requester InProcess(RequesterKind kind, string origin, string user = "") => new(kind, user, origin, _names);

    /// <summary>Returns the token that ends a request's wait.</summary>
    /// <remarks>A request that is made after its client has gone cleans up, such as the key of an abandoned lock. It must run.</remarks>
    public CancellationToken BeginWait() => Reader.AbortedOf(Call) is { IsCancellationRequested: false } token ? token : CancellationToken.None;
}
