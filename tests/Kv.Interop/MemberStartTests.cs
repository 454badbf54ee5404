using System.Text.Json;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests three real processes that are started one after another, and the start of a copy of one member.</summary>
[SystemTier(Suite.Core)]
public sealed class MemberStartTests : IAsyncLifetime
{
    private const string WaitsWithoutData = "this member has no data and";

    private static readonly Dictionary<string, string> _api3 = new() { ["ETCDCTL_API"] = "3" };

    private readonly List<KvServer> _servers = [.. new[] { "a", "b", "c", "b" }.Select(static name => KvServer.Prepare(name))];

    /// <inheritdoc/>
    public ValueTask InitializeAsync()
    {
        var cluster = string.Join(',', _servers.Take(3).Select(static server => $"{server.Name}={server.PeerUrl}"));
        _servers.ForEach(server => server.UseFlags($"--initial-cluster={cluster}"));
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    [InteropFact("etcdctl")]
    public async Task Two_new_members_serve_without_the_third_and_a_copy_of_one_is_refused()
    {
        var (a, b, c, copy) = (_servers[0], _servers[1], _servers[2], _servers[3]);
        var first = a.LaunchAsync();
        await a.LogHasAsync(WaitsWithoutData);
        await Task.WhenAll(first, b.LaunchAsync());
        await RunAsync(b, "put", "k", "v");
        await c.LaunchAsync();
        Assert.Equal("k\nv\n", await RunAsync(c, "get", "k"));

        var before = await LeaderAsync(a);
        await CopyRunningAsync(b, copy);
        await copy.LaunchAsync();
        Assert.Equal(1, await copy.EndAsync());
        Assert.Contains($"already runs at {b.PeerUrl}, seen from 127.0.0.1: this is a second process with its identity", copy.Log, StringComparison.Ordinal);
        Assert.Equal(before, await LeaderAsync(a));
        await RunAsync(b, "put", "k", "w");

        // A member that takes the copy's run for a rollback of its own disk logs an error.
        Assert.NotEmpty(ErrorsOf(copy));
        Assert.Empty(_servers.Take(3).SelectMany(ErrorsOf));
    }

    /// <summary>The other members are paused while it starts, so it cannot know whether it is new.</summary>
    [InteropFact("etcdctl")]
    public async Task A_member_that_lost_its_data_is_refused_or_replaced_as_configured_even_if_the_others_answer_late()
    {
        foreach (var isManaged in (bool[])[false, true])
        {
            await using var members = await ProcessCluster.StartAsync(3, $"--manage-members={(isManaged ? "true" : "false")}");
            var lost = members[2];
            await RunAsync(lost, "put", "k", "v");
            await lost.KillAsync();
            Directory.Delete(lost.DataDir, recursive: true);
            await Task.WhenAll(members.Take(2).Select(static member => member.SignalAsync("STOP")));
            var earlierLength = lost.Log.Length;
            var start = lost.LaunchAsync();
            await Eventually.HoldsAsync(() => lost.Log[earlierLength..].Contains(WaitsWithoutData, StringComparison.Ordinal));
            await Task.WhenAll(members.Take(2).Select(static member => member.SignalAsync("CONT")));
            Assert.Equal(1, await lost.EndAsync());
            await start.ContinueWith(static _ => { }, TaskScheduler.Default);           // it may have become ready without a leader
            Assert.Contains("has already been bootstrapped, and ", lost.Log, StringComparison.Ordinal);
            if (isManaged)
            {
                await lost.LaunchAsync();
                Assert.Equal("k\nv\n", await RunAsync(members[0], "get", "k"));
                Assert.Equal(3, (await RunAsync(members[0], "member", "list")).TrimEnd().Split('\n').Length);
            }
            else
            {
                Assert.Contains(
                    "etcdctl member remove ", (await Assert.ThrowsAsync<InvalidOperationException>(lost.LaunchAsync)).Message, StringComparison.Ordinal);
            }
        }
    }

    /// <summary>A running member renames its temporary files, so one that cp has listed may be gone. The copy does not need them.</summary>
    private static async Task CopyRunningAsync(KvServer from, KvServer to)
    {
        var copied = await Command.RunAsync("env", ["LC_ALL=C", "cp", "-r", from.DataDir, to.DataDir]);
        var errors = copied.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.All(errors, static error => Assert.Matches(@"\.tmp'.*: No such file or directory$", error));
    }

    /// <summary>Returns the log lines whose level is above a warning.</summary>
    private static IEnumerable<string> ErrorsOf(KvServer server)
    {
        var lines = server.Log.Split('\n').Where(static line => line.StartsWith('{'));
        return lines.Where(static line => LevelOf(line) is not ("debug" or "info" or "warn"));
    }

    private static string? LevelOf(string line) => JsonSerializer.Deserialize<JsonElement>(line).GetProperty("level").GetString();

    private static async Task<(ulong Leader, ulong Term)> LeaderAsync(KvServer server)
    {
        var status = JsonSerializer.Deserialize<JsonElement[]>(await RunAsync(server, "endpoint", "status", "-w", "json"))![0].GetProperty("Status");
        return (status.GetProperty("leader").GetUInt64(), status.GetProperty("raftTerm").GetUInt64());
    }

    private static async Task<string> RunAsync(KvServer server, params string[] arguments) =>
        (await Command.RunAsync("etcdctl", ["--endpoints", server.Endpoint, .. arguments], variables: _api3)).Succeeded();
}
