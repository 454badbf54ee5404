namespace Kv.Testing.History;

/// <summary>Collects the facts that answers and watch events reveal about individual revisions, to prune the search.</summary>
/// <remarks>
/// The pruning is sound: an order that contradicts a hint also contradicts the answer that the hint came from.
/// <list type="bullet">
/// <item>An acknowledged write that shows its revision owns it: nothing else may produce that revision.</item>
/// <item>A write with an unknown outcome did not produce a revision that an answer showed before the write was called.</item>
/// <item>A key state with mod revision r was written by revision r; a delete event at r means that r deleted the key.</item>
/// <item>An event shows its key's previous state, so no revision in between changed the key.</item>
/// <item>A read shows that no revision has changed the key since its mod revision, or deleted it since its create revision.</item>
/// <item>
/// A serializable read, or a read at a revision, shows that no write with an unknown outcome changed the key between its mod revision and the revision
/// that was read.
/// </item>
/// <item>An unfragmented watch response has all changes of its revisions in the watched range; they changed no other key in that range.</item>
/// <item>
/// If a watch skipped a revision, a write with an unknown outcome is assumed not to have changed the watched range in it. If an acknowledged write
/// did, the watch is at fault.
/// </item>
/// </list>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RevisionHints
{
    private readonly Dictionary<long, Operation> _owners = [];
    private readonly Dictionary<long, Dictionary<string, (KeyRecord? State, string Source)>> _seen = [];

    private readonly Dictionary<long, List<(WatchLog Watch, HashSet<string> Changed)>> _whole = [];
    private readonly Dictionary<string, SortedList<long, long>> _still = [];       // from the revision of a state to that of the next one
    private readonly Dictionary<string, SortedList<long, long>> _stillInPast = []; // the same, according to reads of earlier states
    private readonly Dictionary<(string Key, long Created), KeyRecord> _alive = [];            // the latest state that was read of each generation
    private readonly List<(WatchLog Watch, SortedList<long, long> Spans)> _silent = [];        // between these, both seen or asked for

    private readonly SortedList<long, long> _shownBy = [];      // revision to the first return of an answer that shows it or a later one

    private RevisionHints() { }

    /// <summary>Describes a contradiction between two observations, which rules out every order; null if there is none.</summary>
    public string? Conflict { get; private set; }

    /// <summary>The highest revision that was observed. An order that ends below it has left out a change.</summary>
    public long Highest { get; private set; }

    /// <summary>Collects the hints.</summary>
    public static RevisionHints From(IEnumerable<Operation> operations, IEnumerable<WatchLog> watches)
    {
        var hints = new RevisionHints();
        foreach (var operation in operations)
        {
            if (operation is not { Fate: Fate.Answered, Answer: { } answer })
            {
                continue;
            }

            if (answer.Revision > 0)
            {
                hints._shownBy[answer.Revision] = Math.Min(operation.Return.Order, hints._shownBy.GetValueOrDefault(answer.Revision, long.MaxValue));
            }

            if (answer is { Changed: true, Revision: > 0 })
            {
                hints.Own(answer.Revision, operation);
            }

            foreach (var shown in answer.Shown)
            {
                hints.See(shown.ModRevision, shown.Key, shown, operation);
                if (operation.Request is KvRequest.Range { Revision: 0, Serializable: false } && shown.ModRevision > 0)
                {
                    Still(hints._still, shown.Key, shown.ModRevision, answer.Revision + 1);
                    hints.Alive(shown);
                }

                if (operation.ReadsThePast && shown.ModRevision > 0)
                {
                    Still(hints._stillInPast, shown.Key, shown.ModRevision, PastReadChecker.RevisionRead(operation) + 1);
                }
            }
        }

        for (var i = hints._shownBy.Count - 2; i >= 0; i--)
        {
            hints._shownBy.SetValueAtIndex(i, Math.Min(hints._shownBy.GetValueAtIndex(i), hints._shownBy.GetValueAtIndex(i + 1)));
        }

        foreach (var watch in watches)
        {
            foreach (var e in watch.Events)
            {
                hints.See(e.Now.ModRevision, e.Now.Key, e.IsDelete ? null : e.Now, watch.Name);
                if (e.Previous is { } previous)
                {
                    hints.See(previous.ModRevision, previous.Key, previous, watch.Name);
                    Still(hints._still, previous.Key, previous.ModRevision, e.Now.ModRevision);
                }
            }

            hints.SeeWhole(watch);
            hints.SeeSilence(watch);
        }

        return hints;
    }

    /// <summary>The acknowledged write that produced a revision, if it is known.</summary>
    public Operation? OwnerOf(long revision) => _owners.GetValueOrDefault(revision);

    /// <summary>Removes the hint that a key which a read of an earlier state shows did not change. Returns whether there was such a key.</summary>
    internal bool RemoveSpansOfPastReads()
    {
        var hadSpans = _stillInPast.Count > 0;
        _stillInPast.Clear();
        return hadSpans;
    }

    /// <summary>Whether the observations allow an operation to have produced the next state.</summary>
    public bool Allow(Operation operation, KvState before, KvState next)
    {
        if (_owners.TryGetValue(next.Revision, out var owner) && !ReferenceEquals(owner, operation))
        {
            return false;
        }

        if (operation.Fate == Fate.Unknown && operation.Call.Order > FirstShown(next.Revision))
        {
            return false;
        }

        if (ChangesKeyWithin(_still, before, next))
        {
            return false;
        }

        if (operation.Fate == Fate.Unknown && ChangesKeyWithin(_stillInPast, before, next))
        {
            return false;
        }

        if (operation.Fate == Fate.Unknown && _alive.Values.Any(later => RulesOut(later, next)))
        {
            return false;
        }

        if (operation.Fate == Fate.Unknown && _silent.Exists(view => IsWithin(view.Spans, next.Revision) && !IsAll(view.Watch, [], before, next)))
        {
            return false;
        }

        if (!_seen.TryGetValue(next.Revision, out var keys))
        {
            return true;
        }

        foreach (var (key, (seen, _)) in keys)
        {
            var now = next.Keys.GetValueOrDefault(key);
            if (seen is null ? now is not null : now != seen)
            {
                return false;
            }
        }

        return !_whole.TryGetValue(next.Revision, out var views) || views.TrueForAll(view => IsAll(view.Watch, view.Changed, before, next));
    }

    /// <summary>Describes what is known of a revision.</summary>
    public string Describe(long revision) => !_seen.TryGetValue(revision, out var keys)
        ? $"nobody saw what revision {revision} did"
        : $"revision {revision} was seen to " + string.Join(", ", keys.OrderBy(static k => k.Key, StringComparer.Ordinal)
            .Select(static k => (k.Value.State is { } state ? $"put {state.Key}={state.Value}" : $"delete {k.Key}") + $" (by {k.Value.Source})"));

    /// <summary>Whether the next revision changes a key although it lies inside one of that key's spans.</summary>
    private static bool ChangesKeyWithin(Dictionary<string, SortedList<long, long>> spansByKey, KvState before, KvState next)
    {
        foreach (var (key, spans) in spansByKey)
        {
            if (IsWithin(spans, next.Revision) && before.Keys.GetValueOrDefault(key) != next.Keys.GetValueOrDefault(key))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsAll(WatchLog watch, HashSet<string> changed, KvState before, KvState next) =>
        next.In(watch.Key, watch.End).All(key => key.ModRevision != next.Revision || changed.Contains(key.Key))
        && before.In(watch.Key, watch.End).All(key => next.Keys.ContainsKey(key.Key) || changed.Contains(key.Key));

    /// <summary>The order of the first return that showed a revision or a later one; <see cref="long.MaxValue"/> if none did.</summary>
    private long FirstShown(long revision)
    {
        var (low, high) = (0, _shownBy.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _shownBy.GetKeyAtIndex(middle) < revision ? (middle + 1, high) : (low, middle);
        }

        return low < _shownBy.Count ? _shownBy.GetValueAtIndex(low) : long.MaxValue;
    }

    /// <summary>Whether the revision lies strictly inside one of the spans, which do not overlap.</summary>
    private static bool IsWithin(SortedList<long, long> spans, long revision)
    {
        var (low, high) = (0, spans.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = spans.Keys[middle] < revision ? (middle + 1, high) : (low, middle);
        }

        return low > 0 && revision < spans.Values[low - 1];
    }

    private void SeeSilence(WatchLog watch)
    {
        foreach (var session in watch.Sessions)
        {
            var (spans, last) = (new SortedList<long, long>(), session.Start - 1);
            foreach (var revision in session.Batches.SelectMany(static b => b.Events).Select(static e => e.Now.ModRevision))
            {
                if (revision > last + 1)
                {
                    spans.Add(last, revision);
                }

                last = Math.Max(last, revision);
            }

            if (spans.Count > 0)
            {
                _silent.Add((watch, spans));
            }
        }
    }

    /// <summary>Whether a state within a key's generation cannot lead to the later record of that key.</summary>
    private static bool RulesOut(KeyRecord later, KvState state) => later.CreateRevision <= state.Revision && state.Revision < later.ModRevision
        && !(state.Keys.GetValueOrDefault(later.Key) is { } now && now.CreateRevision == later.CreateRevision && now.Version < later.Version);

    private void Alive(KeyRecord record)
    {
        if (record.CreateRevision > 0 && record.ModRevision > (_alive.GetValueOrDefault((record.Key, record.CreateRevision))?.ModRevision ?? 0))
        {
            _alive[(record.Key, record.CreateRevision)] = record;
        }
    }

    private static void Still(Dictionary<string, SortedList<long, long>> spansByKey, string key, long from, long to)
    {
        if (!spansByKey.TryGetValue(key, out var spans))
        {
            spansByKey.Add(key, spans = []);
        }

        spans[from] = Math.Max(to, spans.GetValueOrDefault(from));
    }

    private void SeeWhole(WatchLog watch)
    {
        foreach (var session in watch.Sessions)
        {
            var begun = false;                                                   // whether the previous response was a fragment that this one continues
            foreach (var batch in session.Batches)
            {
                if (!begun && !batch.Fragment)
                {
                    foreach (var revision in batch.Events.GroupBy(static e => e.Now.ModRevision))
                    {
                        if (!_whole.TryGetValue(revision.Key, out var views))
                        {
                            _whole.Add(revision.Key, views = []);
                        }

                        views.Add((watch, [.. revision.Select(static e => e.Now.Key)]));
                    }
                }

                begun = batch.Fragment;
            }
        }
    }

    private void Own(long revision, Operation operation)
    {
        if (!_owners.TryAdd(revision, operation))
        {
            Conflict ??= $"two writes were acknowledged with revision {revision}:\n  {_owners[revision]}\n  {operation}";
        }

        Highest = Math.Max(Highest, revision);
    }

    private void See(long revision, string key, KeyRecord? state, object source)
    {
        if (revision == 0)
        {
            return;
        }

        Highest = Math.Max(Highest, revision);
        if (!_seen.TryGetValue(revision, out var keys))
        {
            _seen.Add(revision, keys = []);
        }

        var name = source as string ?? ((Operation)source).Client;
        if (!keys.TryAdd(key, (state, name)) && keys[key].State != state)
        {
            var other = keys[key];
            Conflict ??= $"revision {revision} left {key} in two states:\n  {other.State?.ToString() ?? "deleted"} (seen by {other.Source})\n"
                + $"  {state?.ToString() ?? "deleted"} (seen by {(source is Operation operation ? operation.ToString() : name)})";
        }
    }
}
