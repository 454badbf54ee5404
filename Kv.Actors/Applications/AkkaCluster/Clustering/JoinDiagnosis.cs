using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Explains a join that takes too long because of an address.</summary>
/// <param name="self">This node.</param>
/// <param name="failureOf">Returns why the last connection to a node has failed; null if it has not.</param>
internal sealed class JoinDiagnosis(ClusterNode self, Func<string, string?> failureOf)
{
    private const string Advice = "Every node must advertise its own address, at which the others can reach it: "
        + "set Address or PublicAddress in KvClusterOptions, or kv.peer.advertise-urls in a member";

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);

    private MonotonicTime? _joiningSince;
    private MonotonicTime? _takenSince;

    /// <summary>Notes that the node is trying to join through other nodes. Returns null while that may still be normal.</summary>
    public string? WhyUnanswered(IReadOnlyList<string> through, MonotonicTime now)
    {
        _joiningSince ??= now;
        if (through.Count == 0 || now.Since(_joiningSince.Value) < _patience)
        {
            return null;
        }

        return $"{string.Join("; ", through.Select(Describe))}. {Advice}";
    }

    /// <summary>Notes which node has this node's address. Returns null unless it outlives its lease, which a crashed predecessor would not.</summary>
    public string? WhyAddressIsTaken(ClusterView view, MonotonicTime now)
    {
        if (view[self.Address] is not { IsSilent: false } holder || holder.Uid == self.Uid)
        {
            _takenSince = null;
            return null;
        }

        _takenSince ??= now;
        var isAlive = now.Since(_takenSince.Value) >= _patience + (holder.Timeouts?.Lease ?? TimeSpan.Zero);
        return isAlive ? $"another running node advertises {self.Address}. {Advice}" : null;
    }

    private string Describe(string address) => failureOf(address) is { } failure
        ? $"it cannot reach {address} ({failure})"
        : $"{address} does not answer, and may be unable to reach this node at {self.Address}";
}
