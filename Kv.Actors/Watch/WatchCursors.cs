namespace Kv.Actors.Watch;

/// <summary>Operations on several watchers of one stream.</summary>
internal static class WatchCursors
{
    /// <summary>The lowest of the next revisions; the largest number when there are no watchers.</summary>
    public static long LowestNext(WatchCursor[] cursors)
    {
        var lowest = long.MaxValue;
        foreach (var cursor in cursors)
        {
            lowest = Math.Min(lowest, cursor.Next);
        }

        return lowest;
    }

    /// <summary>Returns the watchers in a state. If the list is an array and all are in that state, it is returned without a copy.</summary>
    public static WatchCursor[] InState(IReadOnlyList<WatchCursor> cursors, WatchState state)
    {
        var count = 0;
        for (var i = 0; i < cursors.Count; i++)
        {
            count += cursors[i].State == state ? 1 : 0;
        }

        if (count == cursors.Count && cursors is WatchCursor[] all)
        {
            return all;
        }

        var inState = new WatchCursor[count];
        for (int i = 0, at = 0; at < count; i++)
        {
            if (cursors[i].State == state)
            {
                inState[at++] = cursors[i];
            }
        }

        return inState;
    }

    /// <summary>Sets the state of all.</summary>
    public static void SetState(WatchCursor[] cursors, WatchState state)
    {
        foreach (var cursor in cursors)
        {
            cursor.State = state;
        }
    }
}
