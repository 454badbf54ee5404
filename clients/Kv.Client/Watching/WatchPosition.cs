using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Client.Watching;

/// <summary>Outcomes of a response for a watch.</summary>
internal enum WatchStep
{
    /// <summary>Nothing to report; the position may have moved.</summary>
    None,

    /// <summary>There are events to report.</summary>
    Events,

    /// <summary>The history from the position on is gone.</summary>
    Compacted,

    /// <summary>The server's history does not reach the position: the member lags, or the store was rolled back.</summary>
    Ahead,

    /// <summary>The server does not serve this watch; the response says why.</summary>
    Refused,
}

/// <summary>The position of a watch in history, from which it resumes when its stream breaks (docs/reference/semantics/watch.md §5).</summary>
/// <param name="from">First revision of interest; 0 for the store's next revision.</param>
/// <param name="cluster">The cluster that the revision belongs to; 0 if it is unknown.</param>
/// <remarks><code>
///   response                            Next
///   created, revision 7                 8       if it was 0
///   events of revisions 9 and 12        13      whole revisions only, so nothing is cut in two
///   progress, revision 20               21
/// </code></remarks>
internal sealed class WatchPosition(long from, ulong cluster = 0)
{
    /// <summary>The id of the cluster that answered last.</summary>
    public ulong Cluster { get; private set; } = cluster;

    /// <summary>The first revision that has not been reported yet; 0 until a server has answered a watch without a start revision.</summary>
    public long Next { get; private set; } = from;

    /// <summary>Whether the latest response came from a different cluster than earlier ones, so that its revisions are not comparable.</summary>
    public bool IsOtherCluster { get; private set; }

    /// <summary>The revision at which the history begins, if the server has ended the watch for that reason; otherwise 0.</summary>
    public long CompactRevision { get; private set; }

    /// <summary>Processes a response and advances the position.</summary>
    public WatchStep Take(WatchResponse response)
    {
        if (response.Canceled)
        {
            CompactRevision = response.CompactRevision;
            return response.CompactRevision > 0 || response.CancelReason.Contains("compacted", StringComparison.Ordinal)
                ? WatchStep.Compacted
                : WatchStep.Refused;
        }

        var header = response.Header;
        if (response.Created)
        {
            IsOtherCluster = Cluster != 0 && Cluster != header.ClusterId;
            Cluster = header.ClusterId;
            if (Next == 0)
            {
                Next = header.Revision + 1;
            }

            return IsOtherCluster || header.Revision < Next - 1 ? WatchStep.Ahead : WatchStep.None;
        }

        if (response.Events.Count == 0)
        {
            Next = Math.Max(Next, header.Revision + 1);
            return WatchStep.None;
        }

        Next = response.Events[^1].Kv.ModRevision + 1;
        return WatchStep.Events;
    }

    /// <summary>Sets the position after the whole range was read.</summary>
    public void ReadAt(long revision) => (Next, IsOtherCluster) = (revision + 1, false);
}
