using System.Diagnostics;
using Kv.Chaos.Network;
using Kv.Testing.Processes;

namespace Kv.Client.Tests;

/// <summary>Three members of either kind, which a test may pause, cut off from each other, kill and restart.</summary>
internal sealed class FaultyCluster : IAsyncDisposable
{
    private static readonly string[] _names = ["a", "b", "c"];
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-client-cluster-").FullName;
    private readonly LinkTable _links = new(_names);
    private readonly BackgroundProcess?[] _processes = new BackgroundProcess?[_names.Length];
    private readonly int[] _ids = [.. _names.Select(static _ => -1)];
    private readonly int[] _peerPorts = [.. _names.Select(static _ => FreePorts.Next())];
    private readonly PeerProxy[] _proxies;
    private readonly ServerKind _kind;

    private FaultyCluster(ServerKind kind)
    {
        _kind = kind;
        _proxies = [.. _names.Select((name, i) => new PeerProxy(name, 0, _peerPorts[i], _links, WhoDialled))];
    }

    /// <summary>Addresses for clients.</summary>
    public string[] Urls { get; } = [.. _names.Select(static _ => $"http://127.0.0.1:{FreePorts.Next()}")];

    /// <summary>Starts the members and waits until they have a leader.</summary>
    public static async Task<FaultyCluster> StartAsync(ServerKind kind)
    {
        var cluster = new FaultyCluster(kind);
        cluster.Launch();
        try
        {
            await cluster.LeaderAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Waits until every member serves reads, and returns the index of the leader.</summary>
    public async Task<int> LeaderAsync()
    {
        foreach (var url in Urls)
        {
            await using var member = new KvClient(new KvClientOptions { Endpoints = [url], Timeout = TimeSpan.FromMinutes(1) });
            await member.GetAsync("ready");
        }

        await using var kv = new KvClient(Urls);
        var leader = (await kv.Maintenance.GetStatusAsync()).LeaderId;
        return Array.IndexOf(_names, (await kv.Cluster.ListMembersAsync()).Single(member => member.Id == leader).Name);
    }

    /// <summary>Waits until a follower knows another leader, and returns how long that took.</summary>
    public async Task<TimeSpan> ElectionAsync(int oldLeader)
    {
        var elapsed = Stopwatch.StartNew();
        await using var follower = new KvClient(Urls[(oldLeader + 1) % Urls.Length]);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var before = await follower.Maintenance.GetStatusAsync();
        while (await follower.Maintenance.GetStatusAsync() is var now && (now.LeaderId == before.LeaderId || now.LeaderId == 0))
        {
            await poll.WaitForNextTickAsync();
        }

        return elapsed.Elapsed;
    }

    /// <summary>Pauses a member with SIGSTOP. Returns the action that resumes it.</summary>
    /// <remarks>An etcd is restarted instead: a resumed leader of etcd sometimes revokes all leases that have expired by its own outdated deadlines.</remarks>
    public Action Pause(int member)
    {
        var process = _processes[member]!;
        process.Signal(Signals.Stop);
        return _kind == ServerKind.Etcd ? Restart : () => process.Signal(Signals.Continue);

        void Restart()
        {
            _processes[member] = null;
            process.Dispose();
            Launch();
        }
    }

    /// <summary>Drops the data between a member and its peers; clients still reach it. Returns the action that reconnects it.</summary>
    public Action CutOff(int member) => Cable.Hold(_links.Of(_names[member]));

    /// <summary>Kills all members.</summary>
    public async Task KillAsync()
    {
        for (var i = 0; i < _processes.Length; i++)
        {
            if (Interlocked.Exchange(ref _processes[i], null) is { } process)
            {
                await process.DisposeAsync();
            }
        }
    }

    /// <summary>Starts the members that are not running, without waiting for them.</summary>
    public void Launch()
    {
        var peerUrls = _proxies.Select(static proxy => $"http://127.0.0.1:{proxy.Port}").ToArray();
        string[] program = _kind == ServerKind.Etcd ? ["etcd", "--pre-vote"] : [KvServer.Host, KvServer.Assembly()];
        for (var i = 0; i < _names.Length; i++)
        {
            _processes[i] ??= BackgroundProcess.Start(
                program[0],
                [
                    program[1], $"--name={_names[i]}", "--data-dir", Path.Combine(_folder, _names[i]),
                    $"--listen-client-urls={Urls[i]}", $"--advertise-client-urls={Urls[i]}",
                    $"--listen-peer-urls=http://127.0.0.1:{_peerPorts[i]}", $"--initial-advertise-peer-urls={peerUrls[i]}",
                    $"--initial-cluster={string.Join(',', _names.Zip(peerUrls, static (name, url) => $"{name}={url}"))}",
                ],
                static _ => { });
            _ids[i] = _processes[i]!.Id;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        foreach (var proxy in _proxies)
        {
            await proxy.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    private string? WhoDialled(int fromPort, int toPort) =>
        Array.IndexOf(_ids, SocketOwner.Find(fromPort, toPort, _ids.Where(static id => id > 0))) is >= 0 and var i ? _names[i] : null;
}
