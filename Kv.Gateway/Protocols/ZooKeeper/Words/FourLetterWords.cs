using System.IO.Pipelines;
using System.Text;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Gateway.Config;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>Answers the four-letter words that monitoring tools send in place of a connect request, in ZooKeeper's formats. Thread-safe.</summary>
internal sealed class FourLetterWords
{
    private const string NotServing = "This ZooKeeper instance is not currently serving requests\n";
    private const int FlushBytes = 64 * 1024;

    private readonly SemaphoreSlim _pathList = new(1);
    private readonly ZooKeeperAdapter _adapter;
    private readonly MemberRole _role;
    private readonly ServerStatistics _statistics;
    private readonly MonitoringReport _monitoring;
    private readonly ConfigurationReport _configuration;

    public FourLetterWords(ZooKeeperAdapter adapter, MemberInsight insight, ZooKeeperOptions options)
    {
        _adapter = adapter;
        _role = new MemberRole(adapter.Services.Store, insight);
        _statistics = new ServerStatistics(adapter, _role);
        _monitoring = new MonitoringReport(adapter, _role, _statistics);
        _configuration = new ConfigurationReport(adapter.Services, options);
    }

    /// <summary>Sends the reply to a word; false if the text is not one of ZooKeeper's words.</summary>
    /// <param name="certificateName">The user in the client's certificate, which is the only credential that a word can have.</param>
    public async Task<bool> TryAnswerAsync(string word, string? certificateName, PipeWriter output, CancellationToken cancel)
    {
        var root = _adapter.Services.Store.LocalState;
        var user = Principal.Of(root, certificateName ?? "").Value;
        var isAdmin = !root.Auth.IsEnabled || user is { IsAdmin: true };
        if (!_adapter.Services.Settings.Words.Contains(word))
        {
            if (RefusalOf(word) is not { } refusal)
            {
                return false;
            }

            await SendAsync([refusal], output, cancel).ConfigureAwait(false);
        }
        else if (!isAdmin && MissingUser(word, isUser: user is not null) is { } missing)
        {
            await SendAsync([$"{word} is not executed because it needs the client certificate of {missing}.\n"], output, cancel).ConfigureAwait(false);
        }
        else if (word is "dump" or "wchc" or "wchp")
        {
            await ListPathsAsync(word, output, cancel).ConfigureAwait(false);
        }
        else
        {
            await AnswerAsync(word, isAdmin, output, cancel).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Returns whom a word needs, or null if this caller without the role root may send it. Health and counters are open.</summary>
    private static string? MissingUser(string word, bool isUser) => word switch
    {
        "ruok" or "isro" or "srvr" or "stat" or "mntr" or "wchs" => null,
        "conf" or "dirs" or "envi" => isUser ? null : "a user",
        _ => "a user with the role root",
    };

    private static string? RefusalOf(string word) => word switch
    {
        "gtmk" or "stmk" => $"{word} is not supported: this server has no trace mask. See --log-level.\n",
        "hash" => "hash is not supported: this server keeps no digests of the tree. See etcdctl endpoint hashkv.\n",
        _ when ZooKeeperSettings.KnownWords.Contains(word) => $"{word} is not executed because it is not in the whitelist.\n",
        _ => null,
    };

    /// <summary>Sends the parts of a reply as fast as the client reads them, so that a long text is never in memory as a whole.</summary>
    private static async Task SendAsync(IEnumerable<string> parts, PipeWriter output, CancellationToken cancel)
    {
        var unflushed = 0L;
        foreach (var part in parts)
        {
            unflushed += Encoding.UTF8.GetBytes(part, output);
            if (unflushed < FlushBytes)
            {
                continue;
            }

            unflushed = 0;
            var flushed = await output.FlushAsync(cancel).ConfigureAwait(false);
            if (flushed.IsCompleted)
            {
                return;
            }
        }

        await output.FlushAsync(cancel).ConfigureAwait(false);
    }

    /// <summary>These replies hold a copy of the watches or sessions while they are sent, so only one runs at a time.</summary>
    private async Task ListPathsAsync(string word, PipeWriter output, CancellationToken cancel)
    {
        await _pathList.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            await AnswerAsync(word, isAdmin: true, output, cancel).ConfigureAwait(false);
        }
        finally
        {
            _pathList.Release();
        }
    }

    private async Task AnswerAsync(string word, bool isAdmin, PipeWriter output, CancellationToken cancel)
    {
        await Task.Yield();                                    // the caller may be on a thread that serves other sockets
        var services = _adapter.Services;
        var version = $"Zookeeper version: {EnvironmentReport.Version}\n";
        var parts = word switch
        {
            "ruok" => ["imok"],
            "envi" => EnvironmentReport.Lines(),
            "isro" => [_role.IsServing ? "rw" : "null"],
            _ when !_role.IsServing => [NotServing],
            "srvr" => _statistics.Lines().Prepend(version),
            "stat" when isAdmin => ConnectionsReport.Lines(services, withSessions: false).Prepend($"{version}Clients:\n").Concat(_statistics.Lines()),
            "stat" => _statistics.Lines().Prepend($"{version}Clients:\n\n"),
            "srst" => [_statistics.Reset()],
            "cons" => ConnectionsReport.Lines(services, withSessions: true),
            "crst" => [ConnectionsReport.Reset(services)],
            "mntr" => await _monitoring.LinesAsync().ConfigureAwait(false),
            "conf" => _configuration.Lines(),
            "dirs" => _configuration.DirectorySizes(),
            "dump" => new SessionsReport(_adapter).Lines(),
            "wchs" => WatchesReport.Totals(services.Dispatcher),
            "wchc" => WatchesReport.BySession(services.Dispatcher),
            "wchp" => WatchesReport.ByPath(services.Dispatcher),
            _ => throw new ArgumentOutOfRangeException(nameof(word), word, "the settings allow a word that has no reply"),
        };
        await SendAsync(parts, output, cancel).ConfigureAwait(false);
    }
}
