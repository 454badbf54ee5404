using Kv.Actors.Model;

namespace Kv.Gateway.Http;

/// <summary>The node's state, for the health and version pages. Only <see cref="ReadAsync"/> can wait.</summary>
public interface INodeProbe
{
    /// <summary>Whether a leader is known.</summary>
    bool HasLeader { get; }

    /// <summary>Whether this member is a learner that refuses most calls, which a replica does not.</summary>
    bool IsLearner { get; }

    /// <summary>The age of the pending disk write; zero while that is less than an election timeout.</summary>
    TimeSpan DiskStall { get; }

    /// <summary>The distinct names of all members' active alarms, as in etcd: <c>NOSPACE</c>, <c>CORRUPT</c>.</summary>
    IReadOnlyCollection<string> Alarms { get; }

    /// <summary>The cluster's version, three numbers (<c>3.6.0</c>), or null before it is agreed on.</summary>
    string? ClusterVersion { get; }

    /// <summary>Reads a key with the permissions of root: through consensus, or from this member's state alone.</summary>
    /// <param name="serializable">True reads this member's state without asking the leader.</param>
    /// <param name="cancelled">Ends the wait.</param>
    /// <returns><see cref="KvError.None"/>, or the error; <see cref="KvError.Timeout"/> after the request timeout.</returns>
    ValueTask<KvError> ReadAsync(bool serializable, CancellationToken cancelled);
}
