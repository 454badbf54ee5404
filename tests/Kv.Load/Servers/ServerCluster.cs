using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Load.Http2;
using Kv.Load.Workloads;
using Kv.Testing.Processes;

namespace Kv.Load.Servers;

/// <summary>The members of a cluster on loopback, measured as one server: CPU time is their sum, and memory is their maximum.</summary>
internal sealed class ServerCluster : StartedServer
{
    private const string Status = "/etcdserverpb.Maintenance/Status", Put = "/etcdserverpb.KV/Put";
    private static readonly TimeSpan ReadyLimit = TimeSpan.FromMinutes(1);
    private IReadOnlyList<ServerProcess> _members;

    /// <summary>Starts prepared members, whose folders are below <paramref name="folder"/>.</summary>
    public ServerCluster(ServerKind kind, string folder, ProcessCluster members)
        : base(kind)
    {
        Folder = folder;
        _members = [.. members.Select(member => new ServerProcess(kind, member))];
    }

    /// <inheritdoc/>
    public override string Folder { get; }

    /// <summary>The members, the leader first, as of <see cref="WaitReadyAsync"/>.</summary>
    public IReadOnlyList<ServerProcess> Members => _members;

    /// <inheritdoc/>
    public override IPEndPoint Client => _members[0].Client;

    /// <inheritdoc/>
    public override IReadOnlyList<IPEndPoint> Clients => [.. _members.Select(static member => member.Client)];

    /// <inheritdoc/>
    protected override int? ProcessId => null;

    /// <inheritdoc/>
    public override double CpuSeconds() => _members.Sum(static member => member.CpuSeconds());

    /// <inheritdoc/>
    public override double ResidentBytes() => _members.Max(static member => member.ResidentBytes());

    /// <inheritdoc/>
    public override double PeakResidentBytes() => _members.Max(static member => member.PeakResidentBytes());

    /// <inheritdoc/>
    public override async Task RelaunchAsync(bool empty)
    {
        foreach (var member in _members)
        {
            await member.KillAsync();
        }

        foreach (var member in _members)
        {
            member.Relaunch(empty);
        }
    }

    /// <summary>Waits until every member has accepted a put, then finds the leader.</summary>
    /// <exception cref="InvalidOperationException">A member exited, or did not accept the put within a minute.</exception>
    public override async Task WaitReadyAsync()
    {
        var started = Stopwatch.GetTimestamp();
        foreach (var member in _members)
        {
            while (await AskAsync(member, Put, KvWorkloads.MakePut(new byte[512], "ready/", 0).ToArray()) is null)
            {
                member.Server.ThrowIfExited();
                if (Stopwatch.GetElapsedTime(started) > ReadyLimit)
                {
                    throw new InvalidOperationException(
                        $"{Name}: the member on {member.Client} took no put within {ReadyLimit.TotalSeconds:0} s:\n{member.Tail()}");
                }

                await Task.Delay(20);
            }
        }

        var leaders = new Dictionary<ServerProcess, bool>();
        foreach (var member in _members)
        {
            leaders[member] = await StatusAsync(member) is { } status && status.Leader == status.Self;
        }

        _members = [.. _members.OrderByDescending(member => leaders[member])];
    }

    /// <summary>Reads a member's Maintenance.Status; null while it does not answer.</summary>
    public static async Task<(long Self, long Leader, long Revision, bool IsLearner)?> StatusAsync(ServerProcess member)
    {
        if (await AskAsync(member, Status, []) is not { } status)
        {
            return null;
        }

        var header = ProtoFields.Find(status, 1);
        return (
            ProtoFields.FindNumber(header, 2), ProtoFields.FindNumber(status, 4), ProtoFields.FindNumber(header, 3), ProtoFields.FindNumber(status, 10) != 0);
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        foreach (var member in _members)
        {
            member.Dispose();
        }

        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }

    private static async Task<byte[]?> AskAsync(ServerProcess member, string path, byte[] request)
    {
        try
        {
            using var connection = await GrpcConnection.ConnectAsync(member.Client, member.Access);
            return await UnaryCall.TryAsync(connection, path, request);
        }
        catch (Exception failure) when (failure is SocketException or IOException)
        {
            return null;                                        // not listening yet, or closed while starting
        }
    }
}
