using System.Diagnostics;
using Kv.Load.Servers;

namespace Kv.Load.Nodes;

/// <summary>Follows the CPU time of a server and of this program, and the memory and the files of the largest member. It prints them each minute.</summary>
internal sealed class ServerUsage : IDisposable
{
    private readonly List<ServerProcess> _members;
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private readonly TimeSpan _ownCpu = Environment.CpuUsage.TotalTime;
    private readonly double _serverCpu;
    private readonly Timer _timer;
    private int _samples;

    public ServerUsage(StartedServer server)
    {
        _members = server is ServerCluster cluster ? [.. cluster.Members] : [(ServerProcess)server];
        _serverCpu = server.CpuSeconds();
        _timer = new Timer(_ => Sample(), null, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    /// <summary>The most anonymous memory, which leaves out mapped files.</summary>
    public double PeakBytes { get; private set; }

    public long PeakDiskBytes { get; private set; }

    /// <exception cref="InvalidOperationException">A member has exited.</exception>
    public (double Server, double Load) Cores()
    {
        _members.ForEach(static member => member.Server.ThrowIfExited());
        var serverSeconds = _members.Sum(static member => member.CpuSeconds()) - _serverCpu;
        return (serverSeconds / _time.Elapsed.TotalSeconds, (Environment.CpuUsage.TotalTime - _ownCpu) / _time.Elapsed);
    }

    public async Task KillLeaderAsync()
    {
        foreach (var member in _members)
        {
            if (await ServerCluster.StatusAsync(member) is { } status && status.Leader == status.Self)
            {
                await member.KillAsync();
                return;
            }
        }

        throw new InvalidOperationException("There is no leader to kill.");
    }

    public void Dispose() => _timer.Dispose();

    private static long DiskBytesOf(ServerProcess member) =>
        new DirectoryInfo(member.Folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Exists ? file.Length : 0);

    private void Sample()
    {
        try
        {
            var bytes = _members.Where(static member => member.Server.IsRunning).Max(static member => member.AnonymousBytes());
            var diskBytes = _members.Max(DiskBytesOf);
            PeakBytes = Math.Max(PeakBytes, bytes);
            PeakDiskBytes = Math.Max(PeakDiskBytes, diskBytes);
            if (_samples++ % 60 == 0)
            {
                Console.Error.WriteLine($"after {_time.Elapsed.TotalSeconds:0} s: {bytes / (1 << 20):0} MiB of memory, {diskBytes >> 20} MiB of files");
            }
        }
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            Console.Error.WriteLine($"no sample: {failure.Message}");
        }
    }
}
