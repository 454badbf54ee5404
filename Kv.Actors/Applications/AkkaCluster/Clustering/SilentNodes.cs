using System.Globalization;
using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Decides when a node whose lease has ended is evicted: at once if its process is evidently gone, otherwise after its grace period.</summary>
/// <remarks>
/// Silence is measured between linearizable reads, which succeed only while this node runs and the store has a leader. A long gap between two reads
/// counts as a short one. All evidence belongs to one revision of the registration, so it is discarded when the node resumes or is replaced.
/// A node needs writes to resume, so the silence starts again whenever the store refuses a write.
/// </remarks>
/// <param name="self">The observing node.</param>
internal sealed class SilentNodes(ClusterNode self)
{
    private static readonly TimeSpan _readInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _longestGap = TimeSpan.FromMilliseconds(750);
    private static readonly TimeSpan _writeCheckInterval = TimeSpan.FromSeconds(1);

    private List<Silence> _silent = [];

    /// <summary>Takes the current state of the nodes that this one may evict.</summary>
    /// <param name="isCertain">Whether a linearizable read has just been answered.</param>
    public void Observe(IEnumerable<ClusterNode> nodes, MonotonicTime now, bool isCertain)
    {
        _silent = [.. nodes.Where(static node => node.IsSilent).Select(node => Find(node) ?? new Silence(node))];
        if (!isCertain)
        {
            return;
        }

        foreach (var silence in _silent)
        {
            var gap = now.Since(silence.ReadAt ?? now);
            silence.Length += gap < _longestGap ? gap : _longestGap;
            silence.ReadAt = now;
        }
    }

    /// <summary>The nodes that are silent and have not been probed yet.</summary>
    public IEnumerable<ClusterNode> New => _silent.Where(silence => silence.ProbedAt is null && silence.Node.Address != self.Address)
        .Select(static silence => silence.Node);

    /// <summary>Returns the nodes whose ports are to be probed now. Probes become rarer, because each one waits in a paused process's accept queue.</summary>
    public List<ClusterNode> TakeProbes(MonotonicTime now)
    {
        var due = _silent.FindAll(silence => silence.Node.Address != self.Address && IsProbeDue(silence, now));
        due.ForEach(silence => silence.ProbedAt = now);
        return due.ConvertAll(static silence => silence.Node);
    }

    /// <summary>Records that the port of a node from <see cref="TakeProbes"/> has refused a connection.</summary>
    public void Refused(ClusterNode node) => Find(node)?.IsRefusing = true;

    /// <summary>Whether it is time to check that the store accepts writes.</summary>
    public bool IsWriteCheckDue => _silent.Exists(static silence => silence.Length - silence.CheckedLength >= _writeCheckInterval);

    /// <summary>Records that the store has accepted a write.</summary>
    public void StoreAccepted() => _silent.ForEach(static silence => silence.CheckedLength = silence.Length);

    /// <summary>Records that the store has refused a request, so that the silent nodes may have been unable to resume.</summary>
    public void StoreRefused()
    {
        foreach (var silence in _silent)
        {
            silence.Length = TimeSpan.Zero;
            silence.CheckedLength = TimeSpan.Zero;
        }
    }

    /// <summary>Decides on an eviction or a read; null if neither is due.</summary>
    public PolicyStep? Decide(MonotonicTime now)
    {
        foreach (var silence in _silent.OrderBy(MayResume))
        {
            if (WhyEvict(silence) is { } reason)
            {
                return new PolicyStep.EvictSilent(silence.Node, reason, MayResume(silence));
            }
        }

        var isReadDue = _silent.Any(silence => silence.ReadAt is not { } last || now.Since(last) >= _readInterval);
        return isReadDue ? new PolicyStep.Confirm() : null;
    }

    private static bool IsProbeDue(Silence silence, MonotonicTime now)
    {
        var interval = (2 * _readInterval) + (silence.Length / 8);
        return silence.ProbedAt is not { } last || now.Since(last) >= interval;
    }

    private bool MayResume(Silence silence) => silence.Node.Address != self.Address && !silence.IsRefusing && !silence.Node.IsEvicted;

    private string? WhyEvict(Silence silence) => silence switch
    {
        _ when silence.Node.Address == self.Address => "this node has its address now",
        { IsRefusing: true } => "its port refuses connections",
        { Node.IsEvicted: true } => "other nodes could not reach it",
        _ when silence.Length >= silence.Node.Timeouts?.DownAfter =>
            string.Create(CultureInfo.InvariantCulture, $"it has been silent for {silence.Length.TotalSeconds:0} s (kv.akka.down-after)"),
        _ => null,
    };

    private Silence? Find(ClusterNode node) => _silent.Find(silence => silence.Node.Modified == node.Modified && silence.Node.Address == node.Address);

    private sealed class Silence(ClusterNode node)
    {
        public ClusterNode Node => node;

        public TimeSpan Length { get; set; }

        public TimeSpan CheckedLength { get; set; }

        public MonotonicTime? ReadAt { get; set; }

        public MonotonicTime? ProbedAt { get; set; }

        public bool IsRefusing { get; set; }
    }
}
