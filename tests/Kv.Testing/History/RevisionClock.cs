namespace Kv.Testing.History;

/// <summary>Records when clients first knew that a revision existed, from answers and watch events.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RevisionClock
{
    private readonly long[] _revisions;
    private readonly (Moment At, string By)[] _earliest;         // [i]: the earliest evidence of _revisions[i] or a later revision

    private RevisionClock(long[] revisions, (Moment, string)[] earliest) => (_revisions, _earliest) = (revisions, earliest);

    /// <summary>Gathers the evidence.</summary>
    public static RevisionClock From(IEnumerable<Operation> operations, IEnumerable<WatchLog> watches)
    {
        var evidence = operations.Where(static o => o is { Fate: Fate.Answered, Answer.Revision: > 0 })
            .Select(static o => (o.Answer!.Revision, At: o.Return, By: o.Client))
            .Concat(
                watches.SelectMany(static w => w.Sessions.SelectMany(static s => s.Batches), static (w, b) => (Revision: b.HeaderRevision, b.At, By: w.Name)))
            .OrderBy(static e => e.Revision).ToArray();
        var (revisions, earliest) = (new long[evidence.Length], new (Moment, string)[evidence.Length]);
        var best = (At: Moment.Never, By: "nobody");
        for (var i = evidence.Length - 1; i >= 0; i--)
        {
            best = evidence[i].At.Order < best.At.Order ? (evidence[i].At, evidence[i].By) : best;
            (revisions[i], earliest[i]) = (evidence[i].Revision, best);
        }

        return new RevisionClock(revisions, earliest);
    }

    /// <summary>Returns the first moment at which a client knew that the store had reached a revision, and that client.</summary>
    public (Moment At, string By) Reached(long revision)
    {
        var index = Array.BinarySearch(_revisions, revision);
        index = index < 0 ? ~index : index;
        while (index > 0 && _revisions[index - 1] == revision)
        {
            index--;
        }

        return index < _earliest.Length ? _earliest[index] : (Moment.Never, "nobody");
    }
}
