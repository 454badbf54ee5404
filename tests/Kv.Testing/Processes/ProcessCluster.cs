using System.Collections;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Kv.Testing.Network;

namespace Kv.Testing.Processes;

/// <summary>The initial members of a cluster as real processes, named a, b, c and so on. It disposes them.</summary>
internal sealed class ProcessCluster : IReadOnlyList<KvServer>, IAsyncDisposable
{
    private static readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    private readonly KvServer[] _members;
    private readonly List<TcpProxy> _proxies = [];

    /// <summary>Prepares the members, but starts none.</summary>
    /// <param name="hasProxies">Whether members reach each other through proxies, which obey <see cref="Links"/>.</param>
    /// <param name="configure">Sets a member's build, flags, disk or peer address.</param>
    /// <param name="folder">The parent of the members' folders; by default the temporary folder.</param>
    public ProcessCluster(int size, bool hasProxies = false, Action<KvServer>? configure = null, string? folder = null)
    {
        var names = Enumerable.Range(0, size).Select(static i => $"{(char)('a' + i)}").ToList();
        _members = [.. names.Select(name => new KvServer(name, folder is null ? null : Directory.CreateDirectory(Path.Combine(folder, name)).FullName))];
        Links = new LinkTable(names);
        foreach (var member in _members)
        {
            configure?.Invoke(member);
            if (hasProxies)
            {
                var proxy = new TcpProxy(member.PeerPort, (from, to) => FindRoute(member, from, to));
                _proxies.Add(proxy);
                member.PeerProxyPort = proxy.Port;
            }
        }

        InitialCluster = string.Join(',', _members.Select(static member => $"{member.Name}={member.AdvertisedPeerUrl}"));
        Array.ForEach(_members, member => member.InitialCluster = InitialCluster);
    }

    /// <inheritdoc/>
    public int Count => _members.Length;

    /// <summary>The value of <c>--initial-cluster</c>.</summary>
    public string InitialCluster { get; }

    /// <summary>The links between the members. They have an effect only with proxies.</summary>
    public LinkTable Links { get; }

    /// <summary>The members' URLs for clients.</summary>
    public string[] Urls => [.. _members.Select(static member => member.Url)];

    /// <summary>Returns the id of the process that runs a member, or 0. Set it if the members are embedded in other programs.</summary>
    public Func<KvServer, int> ProcessIdOf { get; set; } = static member => member.IsRunning ? member.Id : 0;

    /// <inheritdoc/>
    public KvServer this[int index] => _members[index];

    /// <summary>Starts a cluster whose members have the same flags, and waits until all are ready.</summary>
    public static Task<ProcessCluster> StartAsync(int size, params string[] flags) =>
        new ProcessCluster(size, configure: member => member.UseFlags(flags)).StartAsync();

    /// <summary>Starts a prepared cluster and waits until all members are ready. If that fails, the cluster is disposed.</summary>
    public async Task<ProcessCluster> StartAsync()
    {
        try
        {
            await LaunchAsync();
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts all members and waits until they are ready.</summary>
    public Task LaunchAsync() => Task.WhenAll(_members.Select(static member => member.LaunchAsync()));

    /// <summary>Starts the members that are down and resumes those that are paused, without waiting for them.</summary>
    public void Revive()
    {
        foreach (var member in _members)
        {
            member.EnsureStarted();
            member.Resume();
        }
    }

    /// <summary>Kills all members with SIGKILL.</summary>
    public Task KillAsync() => Task.WhenAll(_members.Select(static member => member.KillAsync()));

    /// <summary>Holds the data between a member and its peers until the result is disposed. Clients still reach the member.</summary>
    public IDisposable CutOff(KvServer member) =>
        _proxies.Count > 0 ? LinkState.HoldAll(Links.Of(member.Name)) : throw new InvalidOperationException("the cluster was started without proxies");

    /// <summary>Waits until all members answer and name the same one of them as their leader, and returns it. Clients must need no TLS or user.</summary>
    /// <param name="except">A member that is not asked, because it is down, paused or cut off.</param>
    public async Task<KvServer> LeaderAsync(KvServer? except = null)
    {
        var asked = _members.Where(member => member != except).ToList();
        KvServer? leader = null;
        await Eventually.HoldsAsync(HasLeaderAsync, () => LogTails(20));
        return leader!;

        async Task<bool> HasLeaderAsync()
        {
            var views = await Task.WhenAll(asked.Select(AskAsync));
            leader = views.FirstOrDefault(static view => view is not null && view.Leader == view.Id)?.Member;
            return leader is not null && views.DistinctBy(static view => view?.Leader).Count() == 1;
        }
    }

    /// <summary>Returns a member's position.</summary>
    public int IndexOf(KvServer member) => Array.IndexOf(_members, member);

    /// <summary>Returns the ends of all logs, for a failure message.</summary>
    public string LogTails(int lines) => string.Join('\n', _members.Select(member => $"--- last lines of {member.Name}\n{member.LogTail(lines)}"));

    /// <inheritdoc/>
    public IEnumerator<KvServer> GetEnumerator() => _members.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var part in (IAsyncDisposable[])[.. _proxies, .. _members])
        {
            await part.DisposeAsync();
        }
    }

    private static async Task<LeaderView?> AskAsync(KvServer member)
    {
        try
        {
            using var response = await _http.PostAsJsonAsync($"{member.Url}/v3/maintenance/status", new JsonObject());
            var status = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonObject>();
            return new LeaderView(member, (string)status!["header"]!["member_id"]!, (string?)status["leader"]);
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return null;                                       // starting or paused
        }
    }

    /// <summary>A member advertises one URL, so its proxy serves all its peers, and asks the kernel which of them has connected.</summary>
    private ProxyRoute? FindRoute(KvServer called, int fromPort, int toPort)
    {
        var processes = _members.Select(ProcessIdOf).ToList();
        var owner = SocketOwner.Find(fromPort, toPort, processes);
        if (owner == 0)
        {
            return null;                                       // the caller has already exited
        }

        var caller = _members[processes.IndexOf(owner)];
        return caller == called ? new ProxyRoute(new LinkState(), new LinkState()) : Links.Between(caller.Name, called.Name);
    }

    /// <summary>A member's id and that of its leader, as the JSON API prints them.</summary>
    private sealed record LeaderView(KvServer Member, string Id, string? Leader);
}
