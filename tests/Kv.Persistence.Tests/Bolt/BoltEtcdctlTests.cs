using System.Text.Json;
using Kv.Persistence.Bolt;
using Kv.Testing;
using Kv.Testing.Bolt;
using Kv.Testing.Processes;
using static Kv.Persistence.Tests.Bolt.BoltTests;

namespace Kv.Persistence.Tests.Bolt;

[SystemTier(Suite.Core)]
public sealed class BoltEtcdctlTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Fact]
    public async Task Etcdctl_accepts_the_file_and_prints_our_hash_and_counts()
    {
        Prerequisites.Require("etcdctl");
        var file = Write(static w =>
        {
            foreach (var name in new[] { "alarm", "auth", "cluster" })
            {
                Bucket(w, name, []);
            }

            w.BeginBucket("key"u8);
            for (var i = 1; i <= 20000; i++)
            {
                w.Add(Revision(i, 0), new byte[i == 77 ? 100_000 : 60]);
            }

            w.EndBucket();
            Bucket(w, "meta", [("consistent_index", "12345678")]);
        });
        await File.WriteAllBytesAsync(_path, file);

        var printed = await Command.RunAsync(
            "etcdctl", ["snapshot", "status", _path, "-w", "json"], variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });

        var status = JsonElement.Parse(printed.Succeeded());
        using var reader = new BoltReader(BoltSource.From(file));
        Assert.Equal(BoltCheck.Hash(reader, out var records), status.GetProperty("hash").GetUInt32());
        Assert.Equal(records, status.GetProperty("totalKey").GetInt64());
        Assert.Equal(20000, status.GetProperty("revision").GetInt64());
        Assert.Equal(file.Length, status.GetProperty("totalSize").GetInt64());
    }
}
