namespace Kv.Interop.ZooKeeper;

/// <summary>A session on ZooKeeper and its counterpart on this service.</summary>
internal sealed record SessionPair(RecordedSession Theirs, RecordedSession Ours) : IDisposable
{
    /// <summary>Does the same with both sessions, and returns both answers.</summary>
    public async Task<(string Theirs, string Ours)> BothAsync(Func<RecordedSession, Task<string>> action)
    {
        var (theirs, ours) = (AnswerAsync(action(Theirs)), AnswerAsync(action(Ours)));
        return (await theirs, await ours);
    }

    /// <summary>Sends a request to this service only.</summary>
    public Task<string> SendHereAsync(Request request) => AnswerAsync(Ours.SendAsync(request));

    public void Dispose()
    {
        Theirs.Dispose();
        Ours.Dispose();
    }

    /// <summary>Turns a missing or unreadable reply into text, so that the comparison reports it together with the request.</summary>
    private static async Task<string> AnswerAsync(Task<string> answer)
    {
        try
        {
            return await answer;
        }
        catch (Exception error) when (error is TimeoutException or InvalidDataException)
        {
            return error.Message;
        }
    }
}
