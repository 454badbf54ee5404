namespace Kv.Testing.History;

/// <summary>The kinds of answers about a lease.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LeaseAnswer
{
    /// <summary>The lease was granted or renewed.</summary>
    Alive,

    /// <summary>There is no such lease (or no longer).</summary>
    Gone,

    /// <summary>The result of the call is unknown.</summary>
    Unknown,
}

/// <summary>One grant or keep-alive of a lease.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaseCall(string Client, Moment Call, Moment Return, LeaseAnswer Answer, TimeSpan Ttl)
{
    /// <inheritdoc/>
    public override string ToString() => $"[{Call}..{Return}] {Client}: {Answer}{(Ttl == TimeSpan.Zero ? "" : $" for {Ttl.TotalSeconds}s")}";
}

/// <summary>The history of a lease as its holder saw it. Its revocation and its puts are in the history of operations.</summary>
/// <param name="id">Chosen by the client, so that it is known even if the outcome of the grant is not.</param>
/// <param name="granted">The grant.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaseLog(long id, LeaseCall granted)
{
    private readonly List<LeaseCall> _calls = [granted];

    /// <summary>Id of the lease.</summary>
    public long Id { get; } = id;

    /// <summary>The grant.</summary>
    public LeaseCall Granted { get; } = granted;

    /// <summary>The grant, followed by the keep-alive and time-to-live calls, in call order.</summary>
    public IReadOnlyList<LeaseCall> Calls => _calls;

    /// <summary>Records a call.</summary>
    public void Add(LeaseCall call) => _calls.Add(call);

    /// <summary>Returns the operation that represents the lease's expiry, which may happen at any time after the grant was called, or never.</summary>
    public Operation Expiry() =>
        new("cluster", new KvRequest.Revoke(Id, Expired: true), null, Fate.Unknown, Granted.Call, Moment.Never, Note: "may expire");
}
