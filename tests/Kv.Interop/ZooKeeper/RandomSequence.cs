using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>One seed's history: three sessions send requests, singly and pipelined, log in, resume and close. It fails at the first difference.</summary>
internal sealed partial class RandomSequence : IDisposable
{
    private readonly ServerPair _servers;
    private readonly int _seed;
    private readonly Random _random;
    private readonly RandomRequests _requests;
    private readonly SessionPair[] _sessions;
    private readonly List<string> _history = [];

    public RandomSequence(ServerPair servers, int seed)
    {
        (_servers, _seed, _random) = (servers, seed, new Random(seed));
        _requests = new RandomRequests(_random);
        _sessions = [.. Enumerable.Range(0, RandomRequests.Sessions).Select(_ => servers.NewSession())];
    }

    /// <summary>The number of requests whose answers were compared.</summary>
    public int Requests { get; private set; }

    /// <summary>The number of notifications that were compared.</summary>
    public int Notifications { get; private set; }

    [GeneratedRegex("\"(?<path>/[-a-z/]*[0-9]{10})\"")]
    private static partial Regex SequentialPath { get; }

    [GeneratedRegex("\"(?<name>[^\"]+)\"")]
    private static partial Regex Name { get; }

    /// <summary>Runs the steps. It then compares all nodes and deletes them, so that the next sequence can use the same servers.</summary>
    public async Task RunAsync(int steps)
    {
        for (var session = 0; session < _sessions.Length; session++)
        {
            await ConnectAsync(session);
        }

        for (var step = 0; step < steps; step++)
        {
            var session = _random.Next(_sessions.Length);
            await (_random.Next(100) switch
            {
                0 => CloseAsync(session),
                < 4 => ResumeAsync(session),
                < 7 => SendAsync(session, _requests.Login()),
                < 13 => SendAsync(session, Burst(session)),
                _ => SendOneAsync(session, _requests.Next(session)),
            });
        }

        await SendAsync(0, ServerPair.BecomeSuper);
        await DeleteChildrenAsync("/");
        for (var session = 0; session < _sessions.Length; session++)
        {
            await SendAsync(session, new Request(Opcode.CloseSession));
        }
    }

    public void Dispose() => Array.ForEach(_sessions, static session => session.Dispose());

    /// <summary>
    /// Where ACLs may deny something, a burst has no exists (see <see cref="SendOneAsync"/>) and no setACL: until ZooKeeper has applied a setACL, it checks
    /// later writes against the earlier ACL. This service always uses the new ACL.
    /// </summary>
    private Request[] Burst(int session) =>
    [
        .. Enumerable.Range(0, 2 + _random.Next(20)).Select(_ => _requests.Next(session))
            .Where(request => request.Opcode is not (Opcode.Exists or Opcode.SetAcl) || !_requests.HasAcls),
    ];

    private async Task SendOneAsync(int session, Request request)
    {
        // Like ZooKeeper 3.9, and unlike 3.8.0, this service requires the read right for exists.
        if (request.Opcode == Opcode.Exists && _requests.HasAcls
            && (await SendAsync(session, new Request(Opcode.GetData, request.Fields[0], false))).EndsWith("error -102", StringComparison.Ordinal))
        {
            Compare($"session {session}, only here: {request}", "error -102", await _sessions[session].SendHereAsync(request));
            return;
        }

        await SendAsync(session, request);
    }

    private async Task ResumeAsync(int session)
    {
        await ConnectAsync(session);
        for (var packets = _random.Next(3); packets > 0; packets--)
        {
            await SendAsync(session, _requests.SetWatches(session));
        }
    }

    private async Task CloseAsync(int session)
    {
        foreach (var pair in _sessions)
        {
            pair.Theirs.SortsNotifications = pair.Ours.SortsNotifications = true;
        }

        await SendAsync(session, new Request(Opcode.CloseSession));
        await CompareAsync(session, "wait for the end", static side => side.EndAsync());
        await CompareAsync(session, "resume the closed session", static side => side.ConnectAsync());
        _sessions[session].Dispose();
        _sessions[session] = _servers.NewSession();
        await ConnectAsync(session);
    }

    private async Task ConnectAsync(int session)
    {
        await CompareAsync(session, "connect", static side => side.ConnectAsync());
        if (_requests.HasAcls && _random.Next(3) > 0)
        {
            await SendAsync(session, _requests.Login());
        }
    }

    private async Task DeleteChildrenAsync(string parent)
    {
        var listed = (await SendAsync(0, new Request(Opcode.GetChildren, parent, false))).Split('\n')[^1];
        var children = Name.Matches(listed).Select(match => $"{parent.TrimEnd('/')}/{Regex.Unescape(match.Groups["name"].Value)}");
        foreach (var path in children.Where(static path => path != "/zookeeper"))
        {
            await DeleteChildrenAsync(path);
            await SendAsync(0, new Request(Opcode.GetData, path, false), new Request(Opcode.GetAcl, path), new Request(Opcode.Delete, path, -1));
        }
    }

    private async Task<string> SendAsync(int session, params Request[] requests)
    {
        var answer = await CompareAsync(session, string.Join("\n  and ", requests.AsEnumerable()), side => side.SendAsync(requests));
        Requests += requests.Length;
        Notifications += answer.Split('\n').Count(static line => line.StartsWith("event ", StringComparison.Ordinal));
        foreach (Match match in SequentialPath.Matches(answer))
        {
            _requests.AddSequential(match.Groups["path"].Value);
        }

        return answer;
    }

    private async Task<string> CompareAsync(int session, string step, Func<RecordedSession, Task<string>> action)
    {
        var (theirs, ours) = await _sessions[session].BothAsync(action);
        Compare($"session {session}: {step}", theirs, ours);
        return theirs;
    }

    private void Compare(string step, string theirs, string ours)
    {
        if (theirs != ours)
        {
            Assert.Fail($"seed {_seed}\n=== {step}\n--- ZooKeeper\n{theirs}\n--- here\n{ours}\n=== after\n{string.Join('\n', _history)}");
        }

        _history.Add($"{step}\n    {theirs.Replace("\n", "\n    ", StringComparison.Ordinal)}");
    }
}
