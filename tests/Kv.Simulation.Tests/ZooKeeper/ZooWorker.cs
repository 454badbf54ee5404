using Kv.Simulation.Clients;

namespace Kv.Simulation.ZooKeeper;

/// <summary>An application that pipelines random requests on shared and own nodes. It pauses, loses connections, and closes or abandons its sessions.</summary>
internal sealed class ZooWorker(ZooScenario scenario, SimCaller caller)
{
    private const string Queue = "/queue";
    private const int MaxPending = 40;
    private static readonly string[] _shared = ["/a", "/a/b", "/a/b/c", "/a/d", "/e", Queue];

    private readonly Dictionary<string, int> _versions = new(StringComparer.Ordinal);
    private readonly Queue<string> _queued = new();
    private int _values;

    private string Own => $"/own{caller.Number}";

    /// <summary>Runs one session after the other. In the end its client must be served, and then closes or abandons the last session.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (true)
        {
            var timeout = TimeSpan.FromMilliseconds(caller.Random.NextBool(0.5) ? 4000 : caller.Random.NextInt(4000, ZooScenario.MaxTimeoutMs));
            var client = new ZooClient(scenario, caller, timeout) { Received = Remember };
            client.Connect();
            while (!client.HasEnded && !stopped())
            {
                await StepAsync(client, timeout);
            }

            if (await SyncAsync(client))
            {
                await EndAsync(client);
                return;
            }
        }
    }

    private Task SleepAsync(int maxMs) => caller.Sleep(TimeSpan.FromMilliseconds(maxMs * caller.Random.NextDouble()));

    private async Task StepAsync(ZooClient client, TimeSpan timeout)
    {
        await SleepAsync(2 << caller.Random.NextInt(10));
        if (!client.IsConnected || client.Pending > MaxPending)
        {
            return;
        }

        for (var count = 1 + caller.Random.NextInt(1 << caller.Random.NextInt(5)); count > 0; count--)
        {
            client.Send(caller.Random.NextBool(0.5) ? NextWrite() : NextRead());
        }

        switch (caller.Random.NextInt(200))
        {
            case < 10:
                await SleepAsync(1 << caller.Random.NextInt(7));       // some of the requests are still on their way
                client.Disconnect("the connection breaks");
                break;
            case < 12:
                await SleepAsync((int)timeout.TotalMilliseconds * 3 / 2);      // only pings keep the session alive
                break;
            case 12:
                var pause = timeout * 1.5 * caller.Random.NextDouble();
                client.Pause(pause);
                await caller.Sleep(pause);
                break;
            case < 16:
                await EndAsync(client);
                break;
            default:
                break;
        }
    }

    /// <summary>Repeats a sync until it is answered. The reply proves that all notifications up to its zxid have arrived.</summary>
    /// <returns>False if the session has ended first.</returns>
    private async Task<bool> SyncAsync(ZooClient client)
    {
        var isAnswered = false;
        client.Received = (request, message) => isAnswered |= request is ClientRequest.Sync && message is ServerMessage.Reply { Answer.Code: AnswerCode.Ok };
        while (!client.HasEnded && !isAnswered)
        {
            if (client is { IsConnected: true, Pending: 0 })
            {
                client.Send(new ClientRequest.Sync());
            }

            await SleepAsync(100);
        }

        return isAnswered;
    }

    private async Task EndAsync(ZooClient client)
    {
        if (client.IsConnected && caller.Random.NextBool(0.5))
        {
            client.Send(new ClientRequest.CloseSession());
            while (client.Pending > 0)
            {
                await SleepAsync(20);
            }
        }

        client.Abandon();
    }

    /// <summary>Keeps the versions for conditional writes, and the nodes to delete from the queue.</summary>
    private void Remember(ClientRequest? request, ServerMessage message)
    {
        switch (request, (message as ServerMessage.Reply)?.Answer)
        {
            case (ClientRequest.GetData get, { Stat: { } stat }):
                _versions[get.Path] = stat.Version;
                break;
            case (ClientRequest.SetData set, { Stat: { } stat }):
                _versions[set.Path] = stat.Version;
                break;
            case (ClientRequest.GetChildren { Path: Queue }, { Text: var names }):
                _queued.Clear();
                names.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToList().ForEach(name => _queued.Enqueue($"{Queue}/{name}"));
                break;
            default:
                break;
        }
    }

    private ClientRequest NextRead()
    {
        var (path, setsWatch) = (NextPath(), caller.Random.NextBool(0.5));
        return caller.Random.NextInt(100) switch
        {
            < 35 => new ClientRequest.GetData(path, setsWatch),
            < 55 => new ClientRequest.Exists(path, setsWatch),
            < 75 => new ClientRequest.GetChildren(caller.Random.NextBool(0.1) ? "/" : path, setsWatch),
            < 85 => new ClientRequest.GetChildren(Queue, setsWatch),
            < 99 => new ClientRequest.Sync(),
            _ => new ClientRequest.AddWatch(caller.Random.NextBool(0.1) ? "/" : path, IsRecursive: caller.Random.NextBool(0.5)),
        };
    }

    private ClientRequest NextWrite()
    {
        if (!caller.Random.NextBool(0.2))
        {
            return NextOperation();
        }

        List<ClientRequest> operations = [.. Enumerable.Range(0, caller.Random.NextInt(1, 4)).Select(_ => NextOperation())];
        if (caller.Random.NextBool(0.3))
        {
            var path = NextPath();
            operations.Insert(caller.Random.NextInt(operations.Count + 1), new ClientRequest.Check(path, _versions.GetValueOrDefault(path)));
        }

        return new ClientRequest.Multi(operations);
    }

    private ClientRequest NextOperation()
    {
        var (path, value) = (NextPath(), $"{caller.Number}.{++_values}");
        var version = caller.Random.NextBool(0.3) ? _versions.GetValueOrDefault(path) : -1;
        return caller.Random.NextInt(100) switch
        {
            < 25 => new ClientRequest.Create(path, value, IsEphemeral: caller.Random.NextBool(path.LastIndexOf('/') > 0 ? 0.4 : 0.05)),
            < 35 => new ClientRequest.Create($"{Queue}/n", value, IsEphemeral: caller.Random.NextBool(0.7), IsSequential: true),
            < 50 when _queued.TryDequeue(out var first) => new ClientRequest.Delete(first),
            < 85 => new ClientRequest.SetData(path, value, version),
            _ => new ClientRequest.Delete(path, version),
        };
    }

    private string NextPath() => caller.Random.NextInt(10) switch
    {
        < 2 => Own,
        2 => $"{Own}/child",
        _ => _shared[caller.Random.NextInt(_shared.Length)],
    };
}
