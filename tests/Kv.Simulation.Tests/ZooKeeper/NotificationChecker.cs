namespace Kv.Simulation.ZooKeeper;

/// <summary>Follows the watches of one session through its connections, and compares its notifications with the events of the commits.</summary>
/// <remarks>The order of events within one commit is not checked, because the end of a session deletes its nodes in no defined order.</remarks>
/// <param name="history">The commits.</param>
/// <param name="events">The events of each commit, by its index.</param>
internal sealed class NotificationChecker(ZooHistory history, IReadOnlyList<IReadOnlyList<NodeEvent>> events)
{
    private readonly List<Watching> _watches = [];

    public void Check(SessionHistory session)
    {
        foreach (var connection in session.Connections)
        {
            var requests = new Queue<Exchange>(connection.Requests);
            var missed = new HashSet<NodeEvent>();
            foreach (var message in connection.Received)
            {
                if (message is not ServerMessage.Notification { Event: var happened })
                {
                    CheckReply(requests.Dequeue());
                }
                else if (!requests.TryPeek(out var next) || next.Request is not ClientRequest.SetWatches)
                {
                    CheckNotification(connection, happened);
                }
                else if (missed.Add(happened))                 // a deletion is reported for each list that has the path
                {
                    CheckMissedChange(connection, happened);
                }
            }
        }
    }

    private void CheckReply(Exchange exchange)
    {
        if (exchange.Result is not { } reply)
        {
            return;
        }

        var (shown, isReconnect) = (history.IndexAt(reply.Zxid), exchange.Request is ClientRequest.SetWatches);
        foreach (var watching in _watches.Where(watching => watching.Commit <= shown))
        {
            // ZooKeeper keeps no history: persistent watches miss changes, and an exists watch misses a node that came and went.
            var (kind, path) = watching.Watch;
            if (!isReconnect || (watching.Watch.IsOneTime && (kind != ClientWatchKind.Exists || history.Commits[shown].State.Nodes.ContainsKey(path))))
            {
                throw ZooRules.Broken(
                    isReconnect ? ZooRules.Reconnects : ZooRules.Notifications,
                    $"the {watching.Watch} has not fired for {watching.Due[0]} at zxid {history.Commits[watching.Commit].Zxid} before {exchange}");
            }

            MoveAfter(watching, shown);
        }

        if (ClientWatch.SetBy(exchange.Request, reply.Answer) is { } watch && !_watches.Exists(watching => watching.Watch == watch))
        {
            _watches.Add(new Watching(watch));
            MoveAfter(_watches[^1], shown);
        }
    }

    private void CheckNotification(ConnectionHistory connection, NodeEvent happened)
    {
        var first = _watches.MinBy(static watching => watching.Commit);
        var fired = _watches.FindAll(watching => watching.Commit == first!.Commit && watching.Due.Contains(happened));
        if (fired.Count == 0)
        {
            var due = first is { Due: [var next, ..] } ? $"the next one is {next} at zxid {history.Commits[first.Commit].Zxid}" : "none is due";
            throw ZooRules.Broken(ZooRules.Notifications, $"{connection} is notified of {happened}, but {due}");
        }

        foreach (var watching in fired)
        {
            watching.Due.Remove(happened);
            if (watching.Watch.IsOneTime)
            {
                _watches.Remove(watching);
            }
            else if (watching.Due.Count == 0)
            {
                MoveAfter(watching, watching.Commit);
            }
        }
    }

    /// <summary>Checks a notification before the reply to setWatches. It reports the node's present state, which may be several changes later.</summary>
    private void CheckMissedChange(ConnectionHistory connection, NodeEvent happened)
    {
        var fired = _watches.FindAll(watching => watching.Watch.IsOneTime && watching.Watch.Matches(happened));
        if (!fired.Exists(static watching => watching.Due.Count > 0))
        {
            throw ZooRules.Broken(ZooRules.Reconnects, $"{connection} is notified of {happened}, but has missed no such change");
        }

        _watches.RemoveAll(fired.Contains);
    }

    /// <summary>Finds the watch's first events after a commit.</summary>
    private void MoveAfter(Watching watching, int commit)
    {
        watching.Due.Clear();
        while (watching.Due.Count == 0 && ++commit < events.Count)
        {
            watching.Due.AddRange(events[commit].Where(watching.Watch.Matches));
        }

        watching.Commit = commit;
    }

    private sealed class Watching(ClientWatch watch)
    {
        public ClientWatch Watch => watch;

        /// <summary>The index of the next commit that fires the watch; beyond the last commit if none does.</summary>
        public int Commit { get; set; }

        /// <summary>The matching events of that commit that the client has not received.</summary>
        public List<NodeEvent> Due { get; } = [];
    }
}
