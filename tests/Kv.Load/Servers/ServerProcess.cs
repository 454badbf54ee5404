using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>Measures one <see cref="KvServer"/>, from the moment of its start. It disposes the server.</summary>
internal sealed class ServerProcess : StartedServer
{
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(1);
    private long _launched;

    /// <summary>Starts a prepared server with a program.</summary>
    public ServerProcess(ServerKind kind, KvServer server)
        : base(kind)
    {
        Server = server;
        Client = new IPEndPoint(IPAddress.Loopback, server.Port);
        server.Build = kind.Build;
        server.Launcher = [.. server.Launcher, .. kind.Launcher];
        server.UseFlags(["--log-level=warn", "--quota-backend-bytes=8589934592", .. kind.Arguments, .. kind.Security.Flags]);
        Relaunch(empty: false);
    }

    /// <summary>The process.</summary>
    public KvServer Server { get; }

    /// <inheritdoc/>
    public override string Folder => Server.Scratch;

    /// <inheritdoc/>
    public override IPEndPoint Client { get; }

    /// <inheritdoc/>
    protected override int? ProcessId => Server.Id;

    /// <summary>Whether this is etcd itself.</summary>
    public bool IsEtcd => Server.IsEtcd;

    /// <summary>Time since the process was last started.</summary>
    public TimeSpan SinceLaunch => Stopwatch.GetElapsedTime(_launched);

    /// <inheritdoc/>
    public override async Task RelaunchAsync(bool empty)
    {
        await KillAsync();
        Relaunch(empty);
    }

    /// <summary>Kills the process and waits for its exit.</summary>
    public Task KillAsync() => Server.KillAsync();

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
        if (empty)
        {
            Directory.Delete(Folder, recursive: true);
            Directory.CreateDirectory(Folder);
        }

        _launched = Stopwatch.GetTimestamp();
        Server.EnsureStarted();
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
        Server.ThrowIfExited();
        if (SinceLaunch > StartLimit)
        {
            throw new InvalidOperationException($"{Name} did not answer on {Client} within {StartLimit.TotalSeconds:0} s:\n{Tail()}");
        }
    }

    /// <summary>The last lines of its log.</summary>
    public string Tail() => Server.LogTail(20);

    /// <inheritdoc/>
    public override void Dispose() => Server.DisposeAsync().AsTask().GetAwaiter().GetResult();
}
