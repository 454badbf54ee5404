using System.Text.RegularExpressions;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>Compares the four-letter words with those of Debian's ZooKeeper 3.8, field by field, after the same requests.</summary>
[SystemTier(Suite.Programs)]
public sealed class WordComparisonTests
{
    /// <summary>ZooKeeper's fields that have no counterpart here. Of its counters and summaries, which follow these in <c>mntr</c>, most have none.</summary>
    private static readonly string[] _absent =
    [
        "clientPortListenBacklog", "initLimit", "syncLimit", "electionAlg",
        "non_mtls_remote_conn_count", "non_mtls_local_conn_count", "outstanding_tls_handshake", "connection_drop_probability",
    ];

    /// <summary>The fields whose values must be equal. The others must have the same form.</summary>
    private static readonly string[] _equal =
    [
        "server_state", "peer_state", "quorum_size", "learners", "synced_followers", "synced_non_voting_followers", "synced_observers", "pending_syncs",
        "ephemerals_count", "global_sessions", "local_sessions", "watch_count", "watch_bytes", "auth_failed_count", "connection_request_count",
        "last_client_response_size", "min_client_response_size", "max_client_response_size", "max_file_descriptor_count",
        "secureClientPort", "tickTime", "minSessionTimeout", "maxSessionTimeout", "peerType", "version", "os.arch", "user.name", "Mode",
    ];

    private static readonly string[] _freeText = ["dataDir", "dataLogDir", "host.name", "os.name", "os.version", "user.home", "user.dir"];

    private static readonly Request[] _requests =
    [
        new(Opcode.Create, "/lock", new byte[1000], Acl.Open, 1),
        new(Opcode.Create2, "/a", "", Acl.Open, 0),
        new(Opcode.SetData, "/a", "data", -1),
        new(Opcode.SetAcl, "/a", Acl.Open, -1),
        new(Opcode.GetAcl, "/a"),
        new(Opcode.GetChildren, "/a", false),
        new(Opcode.GetChildren2, "/a", false),
        new(Opcode.GetAllChildrenNumber, "/a"),
        new(Opcode.GetEphemerals, "/"),
        new(Opcode.Ping),
        new(Opcode.Sync, "/"),
        new(Opcode.WhoAmI),
        Request.Multi(new Request(Opcode.Check, "/a", -1)),
        Request.MultiRead(new Request(Opcode.GetData, "/a", false)),
        new(Opcode.Delete, "/a", -1),
        new(Opcode.SetWatches, 0L, 0, 0, 0),
        new(Opcode.SetWatches2, 0L, 0, 0, 0, 0, 0),
        new(Opcode.AddWatch, "/lock", 0),
        new(Opcode.CheckWatches, "/lock", 3),
        new(Opcode.RemoveWatches, "/lock", 3),
        new(Opcode.Exists, "/lock", false),
        new(Opcode.GetData, "/lock", true),
    ];

    private readonly List<string> _differences = [];

    [InteropFact("zookeeper")]
    public Task A_single_member_answers_like_a_standalone_server() => CompareAsync(size: 1, "standalone");

    [InteropFact("zookeeper")]
    public Task Three_members_answer_like_an_ensemble() => CompareAsync(size: 3, "leader", "follower");

    /// <summary>Replaces versions, dates and numbers, and keeps their notation.</summary>
    private static string FormOf(string text)
    {
        text = Regex.Replace(text, @"3\.\d\.\d+-\S+, built on", "VERSION, built on");
        text = Regex.Replace(text, @"\w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}", "DATE");
        text = Regex.Replace(text, "0x[0-9a-f]+", "HEX");
        return Regex.Replace(text, @"\d+", "N");
    }

    /// <summary>Returns the form of a reply without ZooKeeper's lines for connections that have no session, and for empty expiry sets.</summary>
    private static async Task<string> FormAsync(WordClient server, PlainSession session, string word)
    {
        var text = (await server.AskAsync(word)).Replace(session.Id, "SESSION", StringComparison.Ordinal);
        text = Regex.Replace(text, @"(?m)^.*(recved=[01],sent=\d\)|sessionId: 0x0)\n", "");
        return FormOf(Regex.Replace(text, @"(?m)^\d+ expire at .*\n(?!\t)", ""));
    }

    /// <summary>ZooKeeper's dump is not atomic. It misses a new session that a follower's ping moves to another expiry set meanwhile.</summary>
    private static bool IsConsistent(string form) => !form.Contains("\nSession Sets ", StringComparison.Ordinal) || Regex.Count(form, "\tSESSION\n") == 1;

    private async Task CompareAsync(int size, params string[] modes)
    {
        await using var cluster = await ZooKeeperApiCluster.StartAsync(size, WordClient.AllWords, flags: "--election-timeout=3000");
        var servers = await ZooKeeperServer.StartEnsembleAsync(size);
        try
        {
            foreach (var mode in modes)
            {
                var theirs = await WordClient.FindAsync(servers.Select(static server => server.Port), mode);
                await CompareAsync(theirs, await WordClient.FindAsync(cluster.Ports, mode));
                Assert.True(_differences.Count == 0, $"As {mode}:\n{string.Join('\n', _differences)}");
            }
        }
        finally
        {
            await Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask()));
        }
    }

    private async Task CompareAsync(WordClient theirs, WordClient ours)
    {
        if ((await theirs.FieldsAsync("srvr"))["Mode"] == "leader")
        {
            await Task.WhenAll(theirs.ShowsAsync("synced_followers", "2"), ours.ShowsAsync("synced_followers", "2"));
        }

        using var theirSession = await PlainSession.OpenAsync(theirs.Port);
        using var ourSession = await PlainSession.OpenAsync(ours.Port);
        foreach (var request in _requests)
        {
            Assert.Equal(0, await theirSession.CallAsync(request));
            Assert.Equal(0, await ourSession.CallAsync(request));
            var expected = await theirs.ConnectionAsync(theirSession);
            var actual = await ours.ConnectionAsync(ourSession);
            Compare($"lzxid after {request}", $"0x{ourSession.Zxid:x}", actual.GetValueOrDefault("lzxid"));
            foreach (var name in (string[])["lop", "lcxid", "recved", "to"])
            {
                Compare($"{name} after {request}", expected[name], actual.GetValueOrDefault(name));
            }
        }

        foreach (var word in (string[])["mntr", "conf", "envi", "srvr"])
        {
            CompareFields(word, await theirs.FieldsAsync(word), await ours.FieldsAsync(word));
        }

        foreach (var word in (string[])["ruok", "isro", "srvr", "stat", "cons", "dirs", "dump", "wchc", "wchp", "crst", "cons", "srst", "srvr"])
        {
            var expected = await Eventually.ReturnsAsync(() => FormAsync(theirs, theirSession, word), IsConsistent);
            Compare(word, expected, await FormAsync(ours, ourSession, word));
        }

        Compare("wchs", await theirs.AskAsync("wchs"), await ours.AskAsync("wchs"));
        foreach (var session in (PlainSession[])[theirSession, ourSession])
        {
            Assert.Equal(0, await session.CallAsync(new Request(Opcode.RemoveWatches, "/lock", 3)));
            Assert.Equal(0, await session.CallAsync(new Request(Opcode.CloseSession)));
        }
    }

    private void CompareFields(string word, Dictionary<string, string> theirs, Dictionary<string, string> ours)
    {
        Compare($"{word}: members", Members(theirs), Members(ours));
        var required = theirs.Keys.TakeWhile(static name => name != "proposal_count").Except(_absent);
        var names = required.Union(_equal).Union(ours.Keys).Where(static name => name.Split('.')[0] is not ("java" or "server"));
        foreach (var name in names.Except(["followers"]))      // up to ZooKeeper 3.5; exporters still read it
        {
            Compare($"{word}: {name}", Comparable(name, theirs), Comparable(name, ours));
        }

        static string Members(Dictionary<string, string> fields) =>
            FormOf(string.Join(' ', fields.Where(static field => field.Key.StartsWith("server.", StringComparison.Ordinal))));

        static string? Comparable(string name, Dictionary<string, string> fields) => fields.GetValueOrDefault(name) switch
        {
            null => null,
            _ when _freeText.Contains(name) => "text",
            var value when _equal.Contains(name) && !value.Contains("built on", StringComparison.Ordinal) => value,
            var value => FormOf(value),
        };
    }

    private void Compare(string subject, string? theirs, string? ours)
    {
        if (theirs != ours)
        {
            _differences.Add($"{subject}: expected {Wire.Show(theirs)}, but it is {Wire.Show(ours)}");
        }
    }
}
