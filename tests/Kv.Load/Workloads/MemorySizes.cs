using System.Text;
using Kv.Load.Servers;
using Kv.Testing.Processes;
using static System.FormattableString;

namespace Kv.Load.Workloads;

/// <summary>Fills a member under several memory limits until it refuses writes, then kills and restarts it.</summary>
internal sealed record MemorySizes(ServerKind Kind, string DataRoot)
{
    private const int PutsPerStep = 20_000, ValueBytes = 1024;

    public async Task RunAsync()
    {
        Console.WriteLine("| Memory limit | Keys | Size of the store | Peak resident memory | Restart |\n|---|---|---|---|---|");
        foreach (var mebibytes in (int[])[256, 512, 1024])
        {
            using var limit = new MemoryLimit(mebibytes);
            using var server = (ServerProcess)await StartedServer.StartAsync(Kind with { Launcher = limit.Launcher }, DataRoot, members: 1);
            await FillAsync(server);
            var peak = server.PeakResidentBytes() / (1 << 20);

            await server.RelaunchAsync(empty: false);
            await ProcessWorkloads.FirstAnswerAsync(server, "/etcdserverpb.KV/Range", KvWorkloads.MakeGet(new byte[64], "k/", 0).ToArray());
            var seconds = server.SinceLaunch.TotalSeconds;
            var keys = await server.MetricAsync("etcd_debugging_mvcc_keys_total");
            var megabytes = await server.MetricAsync("etcd_mvcc_db_total_size_in_bytes") / 1e6;
            Console.WriteLine(Invariant($"| {mebibytes:N0} MiB | {keys:N0} | {megabytes:N0} MB | {peak:N0} MiB | {seconds:0.0} s |"));
        }
    }

    private static async Task FillAsync(ServerProcess server)
    {
        using var connections = await Connections.OpenAsync(server, 20);
        var value = new byte[ValueBytes];
        ClosedLoop loop;
        do
        {
            loop = new ClosedLoop("/etcdserverpb.KV/Put", (_, scratch) =>
            {
                var message = new Message(scratch);
                message.Bytes(1, Encoding.ASCII.GetBytes($"{Guid.NewGuid():N}"));
                message.Bytes(2, value);
                return message.Written;
            });
            await loop.RunAsync(connections, 500, TimeSpan.FromMinutes(5), PutsPerStep);
        }
        while (loop.Failed == 0);

        await server.Server.LogHasAsync("the keys do not fit into memory");
    }
}
