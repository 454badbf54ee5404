using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>A server under test, started on free loopback ports with its own data directory, and stopped with this object or this program.</summary>
internal sealed class ServerProcess : StartedServer
{
    private const int TailLines = 20;
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(1);
    private readonly ServerKind _kind;
    private readonly string _member;
    private readonly string _initialCluster;
    private readonly Queue<string> _tail = new();
    private BackgroundProcess _process;
    private long _launched;

    /// <summary>Starts the process.</summary>
    /// <param name="kind">The program.</param>
    /// <param name="folder">An empty folder for this process.</param>
    /// <param name="member">Its name in the cluster.</param>
    /// <param name="site">Its peer addresses and its disk.</param>
    /// <param name="initialCluster">The value of <c>--initial-cluster</c>.</param>
    public ServerProcess(ServerKind kind, string folder, string member, MemberSite site, string initialCluster)
        : base(kind)
    {
        (_kind, _member, _initialCluster) = (kind, member, initialCluster);
        Folder = folder;
        Client = FreeEndPoint();
        Site = site;
        _process = Launch();
    }

    /// <inheritdoc/>
    public override string Folder { get; }

    /// <inheritdoc/>
    public override IPEndPoint Client { get; }

    /// <summary>Its peer addresses and its disk.</summary>
    public MemberSite Site { get; }

    /// <inheritdoc/>
    protected override int? ProcessId => _process.Id;

    /// <summary>Whether this is etcd itself.</summary>
    public bool IsEtcd => _kind.Program == ServerKind.Etcd.Program;

    /// <summary>Time since the process was last started.</summary>
    public TimeSpan SinceLaunch => Stopwatch.GetElapsedTime(_launched);

    /// <inheritdoc/>
    public override async Task RelaunchAsync(bool empty)
    {
        await KillAsync();
        Relaunch(empty);
    }

    /// <summary>Kills the process and waits for its exit.</summary>
    public Task KillAsync() => _process.KillAsync();

    /// <summary>
    /// Simulates a lost volume after <see cref="KillAsync"/>. The files are deleted only at the end, because deleting them now would load the disk
    /// that the other members use.
    /// </summary>
    public void LoseVolume()
    {
        Directory.Move(Folder, $"{Folder}.lost");
        Directory.CreateDirectory(Folder);
    }

    /// <summary>Starts it again after <see cref="KillAsync"/>.</summary>
    public void Relaunch(bool empty)
    {
        _process.Dispose();
        if (empty)
        {
            Directory.Delete(Folder, recursive: true);
            Directory.CreateDirectory(Folder);
        }

        _process = Launch();
    }

    /// <summary>Waits until the client port accepts a connection.</summary>
    /// <exception cref="InvalidOperationException">It ended, or did not answer within a minute.</exception>
    public override async Task WaitReadyAsync()
    {
        while (true)
        {
            ThrowIfEnded();
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                await socket.ConnectAsync(Client);
                return;
            }
            catch (SocketException)
            {
                await Task.Delay(5);                            // not listening yet: ask again
            }
        }
    }

    /// <summary>Throws if a starting server will not answer. For polling loops.</summary>
    /// <exception cref="InvalidOperationException">The process ended, or was started over a minute ago.</exception>
    public void ThrowIfEnded()
    {
        ThrowIfExited();
        if (SinceLaunch > StartLimit)
        {
            throw new InvalidOperationException($"{Name} did not answer on {Client} within {StartLimit.TotalSeconds:0} s:\n{Tail()}");
        }
    }

    /// <summary>Throws if the process has ended.</summary>
    /// <exception cref="InvalidOperationException">It has. The message has the end of its log.</exception>
    public void ThrowIfExited()
    {
        if (!_process.IsRunning)
        {
            throw new InvalidOperationException($"{Name} ended with code {_process.Ended.GetAwaiter().GetResult()}:\n{Tail()}");
        }
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _process.Dispose();
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }

    private BackgroundProcess Launch()
    {
        _launched = Stopwatch.GetTimestamp();
        Func<string, IEnumerable<string>, Action<string>, string?, BackgroundProcess> start = Site.Syncs is { } slow ? slow.Start : BackgroundProcess.Start;
        return start(
            _kind.Program,
            [
                .. _kind.Arguments, $"--data-dir={Folder}/data",
                $"--listen-client-urls={_kind.Security.Scheme}://{Client}",
                $"--advertise-client-urls={_kind.Security.Scheme}://{Client}", .. _kind.Security.Flags,
                $"--listen-peer-urls=http://{Site.Peer}", $"--initial-advertise-peer-urls=http://{Site.Advertised}",
                $"--name={_member}", $"--initial-cluster={_initialCluster}", "--log-level=warn", "--quota-backend-bytes=8589934592",
            ],
            Keep,
            Folder);
    }

    private void Keep(string line)
    {
        lock (_tail)
        {
            _tail.Enqueue(line);
            while (_tail.Count > TailLines)
            {
                _tail.Dequeue();
            }
        }
    }

    /// <summary>The last lines of its log.</summary>
    public string Tail()
    {
        lock (_tail)
        {
            return string.Join('\n', _tail);
        }
    }
}
