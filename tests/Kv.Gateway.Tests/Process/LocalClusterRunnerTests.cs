using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests <c>--try-cluster</c> from start to exit.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class LocalClusterRunnerTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(2);

    private readonly string _scratch = Directory.CreateTempSubdirectory("kv-try-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [Fact]
    public async Task Three_members_start_heal_when_one_is_killed_and_end_together()
    {
        var port = FreePorts.Next(inARow: 22);                 // three pairs, ten apart
        using var cluster = Command.Start(
            KvServer.Host, [KvServer.Assembly(), "--try-cluster=3", $"--try-cluster-port={port}", "--data-dir", Path.Combine(_scratch, "kv-cluster")]);
        var said = new List<string>();
        try
        {
            await SaysAsync("the cluster is healthy; . leads");
            var b = Member.Match(said.Single(static line => line.StartsWith("  b  ", StringComparison.Ordinal)));
            Assert.Equal($"{port + 10}", b.Groups["port"].Value);
            Assert.Contains($"see: http://127.0.0.1:{port}/ui/", said);
            using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{port}");
            var kv = new KV.KVClient(channel);
            await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") });

            Assert.True(Signals.Send(int.Parse(b.Groups["pid"].Value, CultureInfo.InvariantCulture), Signals.Kill));
            await SaysAsync(@"b exited with code 137; restarting it in 5 s");
            await SaysAsync("b restarted, pid [0-9]+");
            await SaysAsync("the cluster is healthy; . leads");
            Assert.Equal("v", (await kv.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") })).Kvs.Single().Value.ToStringUtf8());

            Assert.True(Signals.Send(cluster.Id, Signals.Terminate));
            await SaysAsync("stopped");
            await cluster.WaitForExitAsync().WaitAsync(_patience);
            Assert.Equal(0, cluster.ExitCode);
        }
        finally
        {
            if (!cluster.HasExited)
            {
                cluster.Kill(entireProcessTree: true);
                await cluster.WaitForExitAsync();
            }
        }

        async Task SaysAsync(string pattern)
        {
            while (await cluster.StandardOutput.ReadLineAsync().WaitAsync(_patience) is { } line)
            {
                said.Add(line);
                if (Regex.IsMatch(line, $"^{pattern}$"))
                {
                    return;
                }
            }

            Assert.Fail($"it never said {pattern}:\n{string.Join('\n', said)}");
        }
    }

    /// <summary>Regression: members of the other cluster were mistaken for the runner's own, and reported as healthy.</summary>
    [Fact]
    public async Task Ports_of_another_program_are_refused_before_anything_is_started()
    {
        var port = FreePorts.Next(inARow: 22);
        using var other = new TcpListener(IPAddress.Loopback, port + 11);
        other.Start();
        var folder = Path.Combine(_scratch, "kv-cluster");
        var result = await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "--try-cluster=3", $"--try-cluster-port={port}", "--data-dir", folder]);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(
            $"127.0.0.1:{port + 11} is in use, perhaps by another trial cluster: choose other ports with --try-cluster-port",
            result.Output, StringComparison.Ordinal);
        Assert.False(Directory.Exists(folder));
    }

    [GeneratedRegex(@"clients http://127\.0\.0\.1:(?<port>\d+) .* pid (?<pid>\d+)")]
    private static partial Regex Member { get; }
}
