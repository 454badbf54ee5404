namespace Kv.Gateway.Audit;

/// <summary>The client whose request created a revision.</summary>
/// <param name="User">Name of the user; empty if there is none.</param>
/// <param name="From">Address of the client.</param>
/// <param name="IsInferred">
/// True for the revocation of a lease. If another client deleted the lease's keys just before, both claim the revision, and the other client is right.
/// </param>
internal sealed record ChangeAuthor(long Revision, string User, string From, bool IsInferred);

/// <summary>The authors of the newest changes that this member has received since it started, for the web UI. In memory and thread-safe.</summary>
/// <param name="capacity">Number of changes that are kept.</param>
internal sealed class ChangeAuthors(int capacity = ChangeAuthors.DefaultCapacity)
{
    /// <summary>Number of changes that a member keeps.</summary>
    public const int DefaultCapacity = 20_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, ChangeAuthor> _byRevision = [];
    private readonly Queue<long> _order = new();

    /// <summary>Notes an author, and forgets the oldest if the capacity is reached.</summary>
    public void Add(ChangeAuthor author)
    {
        lock (_gate)
        {
            if (_byRevision.TryAdd(author.Revision, author))
            {
                _order.Enqueue(author.Revision);
            }
            else if (!author.IsInferred)
            {
                _byRevision[author.Revision] = author;
            }

            if (_order.Count > capacity)
            {
                _byRevision.Remove(_order.Dequeue());
            }
        }
    }

    /// <summary>Returns the authors of those revisions that this member knows.</summary>
    public List<ChangeAuthor> Find(IEnumerable<long> revisions)
    {
        lock (_gate)
        {
            return [.. revisions.Select(revision => _byRevision.GetValueOrDefault(revision)).OfType<ChangeAuthor>()];
        }
    }
}
