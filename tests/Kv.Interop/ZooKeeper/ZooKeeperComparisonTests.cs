using System.Text;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>
/// Sends the same requests to Debian's ZooKeeper 3.8 and to this service, and compares replies, notifications, their order, and whether the connection
/// stays open. <see cref="ListedRequests.Differing"/> has the differences.
/// </summary>
[SystemTier(Suite.Programs)]
public sealed class ZooKeeperComparisonTests(ITestOutputHelper output)
{
    private readonly StringBuilder _differences = new();

    /// <summary>A failure prints the seed and its history.</summary>
    [InteropFact("zookeeper", Timeout = 3_600_000)]
    public async Task Random_requests_get_the_same_answers()
    {
        await using var servers = await ServerPair.StartAsync();
        var seeds = TestLength.Of(brief: 3, full: 500);
        var requests = 0;
        var notifications = 0;
        foreach (var seed in Enumerable.Range(TestSeeds.First, seeds))
        {
            using var sequence = new RandomSequence(servers, seed);
            await sequence.RunAsync(steps: 400);
            (requests, notifications) = (requests + sequence.Requests, notifications + sequence.Notifications);
        }

        output.WriteLine($"{seeds} seeds, {requests} requests, {notifications} notifications");
        Assert.True(notifications > 10 * seeds, $"only {notifications} notifications");
    }

    [InteropFact("zookeeper")]
    public async Task Unusual_and_bad_requests_have_the_same_outcome()
    {
        await using var servers = await ServerPair.StartAsync();
        foreach (var requests in ListedRequests.Same)
        {
            await CompareAsync(servers, Wire.Show(requests), async side => await side.ConnectAsync() + await SendEachAsync(side, requests));
        }

        foreach (var (bytes, isTruncated) in ListedRequests.BadFrames)
        {
            await CompareAsync(servers, Wire.Show(bytes), async side => $"{await side.ConnectAsync()}\n{await side.SendBytesAsync(bytes, isTruncated)}");
        }

        foreach (var frame in ListedRequests.First)
        {
            await CompareAsync(servers, $"first request {Convert.ToHexString(frame)}", side => side.BeginAsync(frame));
        }

        foreach (var (reason, requests, expectedTheirs, expectedOurs) in ListedRequests.Differing)
        {
            using var session = servers.NewSession();
            await session.BothAsync(async side => await side.ConnectAsync() + await SendEachAsync(side, requests[..^1]));
            var (theirs, ours) = await session.BothAsync(side => side.SendAsync(requests[^1]));
            Note(theirs.StartsWith(expectedTheirs, StringComparison.Ordinal) && ours.StartsWith(expectedOurs, StringComparison.Ordinal), reason, theirs, ours);
        }

        await CompareDefectsAsync(servers);
        Assert.True(_differences.Length == 0, _differences.ToString());
    }

    private static async Task<string> SendEachAsync(RecordedSession side, Request[] requests)
    {
        var answers = new StringBuilder();
        foreach (var request in requests)
        {
            answers.Append('\n').Append(await side.SendAsync(request));
        }

        return answers.ToString();
    }

    /// <summary>ZooKeeper closes a connection only after it has sent its queued replies, which may include that to one more ping.</summary>
    private static async Task<string> PingZooKeeperAsync(RecordedSession side)
    {
        var first = await side.SendAsync(new Request(Opcode.Ping));
        var second = await side.SendAsync(new Request(Opcode.Ping));
        return second == RecordedSession.Closed ? second : first;
    }

    /// <summary>Defects of ZooKeeper 3.8.0 that this service does not have.</summary>
    private async Task CompareDefectsAsync(ServerPair servers)
    {
        using SessionPair owner = servers.NewSession(), other = servers.NewSession(), stranger = servers.NewSession();
        await owner.BothAsync(static async side => await side.ConnectAsync() + await side.SendAsync(new Request(Opcode.Exists, "/watched", true)));
        await other.BothAsync(static side => side.ConnectAsync());
        var (theirs, ours) = await other.BothAsync(static side => side.SendAsync(new Request(Opcode.CheckWatches, "/watched", 2)));
        Note((theirs, ours) is ("ok", "error -121"), "checkWatches ignores the watches of other sessions", theirs, ours);

        ours = await other.SendHereAsync(new Request(Opcode.Check, "/", -1));
        Note(ours == "error -6", "check outside a multi gets an answer", "(none)", ours);

        (theirs, ours) = await stranger.BothAsync(side => side.BeginAsync((side == stranger.Theirs ? owner.Theirs : owner.Ours).ResumeWith(new byte[16])));
        Note(theirs == ours, "a wrong password", theirs, ours);
        (theirs, ours) = await owner.BothAsync(static side => side.SendAsync(new Request(Opcode.Ping)));
        Note((theirs, ours) is (RecordedSession.Closed, "ok"), "a wrong password does not disconnect the session's owner", theirs, ours);
    }

    /// <summary>Runs a case in a new session. A ping then shows whether the connection is still open.</summary>
    private async Task CompareAsync(ServerPair servers, string name, Func<RecordedSession, Task<string>> action)
    {
        using var session = servers.NewSession();
        Task<string> PingAsync(RecordedSession side) => side == session.Theirs ? PingZooKeeperAsync(side) : side.SendAsync(new Request(Opcode.Ping));
        var (theirs, ours) = await session.BothAsync(async side => $"{await action(side)}\nping: {await PingAsync(side)}");
        Note(theirs == ours, name, theirs, ours);
    }

    private void Note(bool isExpected, string name, string theirs, string ours)
    {
        if (!isExpected)
        {
            _differences.Append($"\n=== {name}\n--- ZooKeeper\n{theirs}\n--- here\n{ours}\n");
        }
    }
}
