namespace Kv.Simulation.ZooKeeper;

/// <summary>Checks when a session ends, and what its client is told about that.</summary>
internal static class SessionChecker
{
    public static void Check(ZooHistory history, SessionHistory session)
    {
        var last = history.Commits.FindLastIndex(commit => commit.State.Sessions.Contains(session.Id));
        var ended = last + 1 < history.Commits.Count ? history.Commits[last + 1].Applied : TimeSpan.MaxValue;
        var requests = session.Connections.SelectMany(static connection => connection.Requests).ToList();
        var told = requests.Find(static exchange => exchange.Reply?.Answer.Code == AnswerCode.SessionExpired)?.Reply!.Arrived ?? session.ToldExpired;
        if (told < ended)
        {
            throw ZooRules.Broken(ZooRules.Sessions, $"session {session.Id:x} is reported as expired at {told.Value.TotalSeconds:F6} s, while it is open");
        }

        if (requests.Exists(exchange => exchange.Request is ClientRequest.CloseSession && exchange.Sent <= ended))
        {
            return;
        }

        if (ended < session.Requested + session.Timeout)
        {
            throw Early($"it was requested at {session.Requested.TotalSeconds:F6} s");
        }

        // A client gives a connection up after two thirds of the timeout without a frame. Until then it relies on its ephemeral nodes.
        if (session.Connections.Find(connection => ended < connection.LastHeard + (session.Timeout * 2 / 3)) is { } trusting)
        {
            throw Early($"a frame was sent at {trusting.LastHeard.TotalSeconds:F6} s ({trusting})");
        }

        ViolationException Early(string although) => ZooRules.Broken(
            ZooRules.Sessions, $"session {session.Id:x} with a timeout of {session.Timeout.TotalSeconds} s ends at {ended.TotalSeconds:F6} s, but {although}");
    }
}
