using Kv.Actors.Model;

namespace Kv.Gateway.Http;

/// <summary>The state of a node that health and version pages show. All members but the read return at once.</summary>
public interface INodeProbe
{
    /// <summary>Whether a leader is known.</summary>
    bool HasLeader { get; }

    /// <summary>Whether this member has no vote.</summary>
    bool IsLearner { get; }

    /// <summary>Duration for which the disk has not answered a write; zero below an election timeout.</summary>
    TimeSpan DiskStall { get; }

    /// <summary>Names of the active alarms of all members, as in etcd: <c>NOSPACE</c>, <c>CORRUPT</c>. Each once.</summary>
    IReadOnlyCollection<string> Alarms { get; }

    /// <summary>The cluster's version, three numbers (<c>3.6.0</c>), or null before it is agreed on.</summary>
    string? ClusterVersion { get; }

    /// <summary>Reads a key with the permissions of root: through consensus, or from this member's state alone.</summary>
    /// <param name="serializable">True reads this member's state without asking the leader.</param>
    /// <param name="cancelled">Ends the wait.</param>
    /// <returns><see cref="KvError.None"/>, or what failed; <see cref="KvError.Timeout"/> after the request timeout.</returns>
    ValueTask<KvError> ReadAsync(bool serializable, CancellationToken cancelled);
}
