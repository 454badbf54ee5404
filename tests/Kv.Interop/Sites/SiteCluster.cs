using System.Globalization;
using System.Text.Json.Nodes;
using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;

namespace Kv.Interop.Sites;

/// <summary>Members named a, b, c and so on, in sites with a round trip of 80 ms between them. The first three are the initial voters.</summary>
internal sealed class SiteCluster : IAsyncDisposable
{
    private const int Voters = 3;

    private static readonly TimeSpan _oneWay = TimeSpan.FromMilliseconds(40);

    private readonly ProcessCluster _members;
    private readonly List<LinkState> _betweenSites;
    private readonly List<IDisposable> _delays;

    /// <param name="sites">The site of each member, as a digit.</param>
    public SiteCluster(string sites)
    {
        _members = new ProcessCluster(sites.Length, hasProxies: true);
        var placed = _members.Zip(sites, static (member, site) => (member.Name, Site: site)).ToList();
        _betweenSites = [.. placed.SelectMany(one => placed.Where(other => other.Site != one.Site).Select(other => _members.Links[one.Name, other.Name]))];
        _delays = _betweenSites.ConvertAll(static link => link.Slow(_oneWay));
        var initial = string.Join(',', _members.Take(Voters).Select(static voter => $"{voter.Name}={voter.AdvertisedPeerUrl}"));
        foreach (var member in _members)
        {
            member.InitialCluster = initial;
        }
    }

    public KvServer this[char name] => _members[name - 'a'];

    public OperatorShell ShellFor(string names) => new([.. names.Select(name => this[name])]);

    public Task<string> DoAsync(char name, string script) => ShellFor($"{name}").DoAsync(script);

    public Task StartVotersAsync(Func<char, string[]> flagsOf) => Task.WhenAll("abc".Select(name => StartAsync(name, flagsOf(name))));

    /// <summary>Starts a member, or restarts it.</summary>
    public async Task StartAsync(char name, params string[] flags)
    {
        if (this[name].IsRunning)
        {
            await this[name].TerminateAsync();
        }

        this[name].UseFlags(flags);
        await this[name].LaunchAsync();
    }

    /// <summary>Repeats a command while it fails, as the manual advises for <c>unhealthy cluster</c>.</summary>
    public async Task<string> RepeatAsync(char name, string script) =>
        (await Eventually.ReturnsAsync(() => ShellFor($"{name}").RunAsync(script), static run => run.ExitCode == 0)).Output;

    /// <summary>Adds a member through another, and starts it with the flags that etcdctl has printed.</summary>
    public async Task AddAsync(char through, char name, params string[] flags)
    {
        var learner = flags.Contains("--replica") ? "--learner" : "";
        var printed = await RepeatAsync(through, $"etcdctl member add {name} {learner} --peer-urls={this[name].AdvertisedPeerUrl}");
        var listed = printed.Split('\n').Single(static line => line.StartsWith("ETCD_INITIAL_CLUSTER=", StringComparison.Ordinal));
        this[name].InitialCluster = listed.Split('"')[1];
        await StartAsync(name, ["--initial-cluster-state=existing", .. flags]);
    }

    /// <summary>Holds all data between the sites until the result is disposed.</summary>
    public IDisposable CutSites() => LinkState.HoldAll(_betweenSites);

    /// <summary>Returns the members in a member's <c>kvactors status</c>, by name.</summary>
    public async Task<Dictionary<string, JsonNode>> StatusAsync(char name)
    {
        var status = await ShellFor($"{name}").RunAsync("kvactors status -w json --command-timeout=1m --dial-timeout=1m");
        return JsonNode.Parse(status.Output)!["members"]!.AsArray().ToDictionary(static row => (string)row!["name"]!, static row => row!);
    }

    public async Task<string> IdOfAsync(char name) => (await DoAsync(name, "etcdctl endpoint status")).Split(", ")[1];

    public async Task<double> MetricAsync(char name, string metric)
    {
        var line = await DoAsync(name, $"curl -fsS $ETCDCTL_ENDPOINTS/metrics | grep '^{metric} '");
        return double.Parse(line.Split(' ')[1].Replace("+Inf", "Infinity", StringComparison.Ordinal), CultureInfo.InvariantCulture);
    }

    public Task UntilLeadsAsync(char name) =>
        Eventually.HoldsAsync(async () => await MetricAsync(name, "etcd_server_is_leader") == 1, () => _members.LogTails(15));

    public async ValueTask DisposeAsync()
    {
        _delays.ForEach(static delay => delay.Dispose());
        await _members.DisposeAsync();
    }
}
