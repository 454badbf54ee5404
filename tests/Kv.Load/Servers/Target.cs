using System.Globalization;
using System.Net;
using System.Net.Security;

namespace Kv.Load.Servers;

/// <summary>A server to measure: its addresses, and the figures of the kernel and of its <c>/metrics</c>.</summary>
internal abstract class Target
{
    /// <summary>The name in the table of results.</summary>
    public abstract string Name { get; }

    /// <summary>Address for clients; of a cluster, that of its leader.</summary>
    public abstract IPEndPoint Client { get; }

    /// <summary>Addresses for connections, used in turn: every member's, the leader's first.</summary>
    public virtual IReadOnlyList<IPEndPoint> Clients => [Client];

    /// <summary>The clients' TLS options and credentials.</summary>
    public virtual ClientAccess Access => ClientAccess.Open;

    /// <summary>Id of the process on this machine; null if unknown, in which case the kernel's figures are NaN.</summary>
    protected abstract int? ProcessId { get; }

    /// <summary>The folder it keeps its data in, or null when that is not known.</summary>
    public abstract string? Folder { get; }

    /// <summary>User and system time used so far, in seconds, counted in hundredths; of a cluster, all members' together.</summary>
    public virtual double CpuSeconds() => ProcessId is { } id ? ProcessStat.Read($"/proc/{id}").CpuSeconds : double.NaN;

    /// <summary>Bytes that all processes have written to the server's data disk; NaN if that disk is unknown.</summary>
    /// <remarks>
    /// Not <c>write_bytes</c> of <c>/proc/PID/io</c>: that counts whole folios of the page cache as they become dirty. In
    /// a file that was preallocated in large writes a folio has up to 1 MiB, so a synced record of 300 bytes counts as
    /// 1 MiB there, while one or two sectors reach the disk.
    /// </remarks>
    public double BytesWritten() => BlockDevice.BytesWritten(Folder);

    /// <summary>Resident memory in bytes; of a cluster, the largest member's.</summary>
    public virtual double ResidentBytes() => Field("status", "VmRSS:") * 1024;

    /// <summary>Peak resident memory in bytes; for a cluster, that of the largest member.</summary>
    public virtual double PeakResidentBytes() => Field("status", "VmHWM:") * 1024;

    /// <summary>Resident memory in bytes, without mapped files.</summary>
    public double AnonymousBytes() => Field("status", "RssAnon:") * 1024;

    /// <summary>Number of open file handles.</summary>
    public double FileHandles() => ProcessId is { } id ? Directory.GetFiles($"/proc/{id}/fd").Length : double.NaN;

    /// <summary>The value of an unlabelled metric at <c>/metrics</c>, or NaN when it is not there.</summary>
    public async Task<double> MetricAsync(string name)
    {
        using var pages = new HttpClient(new SocketsHttpHandler { SslOptions = Access.Tls ?? new SslClientAuthenticationOptions() });
        var text = await pages.GetStringAsync(new Uri($"{(Access.Tls is null ? "http" : "https")}://{Client}/metrics"));
        foreach (var line in text.Split('\n'))
        {
            if (line.StartsWith(name + " ", StringComparison.Ordinal))
            {
                return double.Parse(line[(name.Length + 1)..], CultureInfo.InvariantCulture);
            }
        }

        return double.NaN;
    }

    private double Field(string file, string name)
    {
        if (ProcessId is not { } id)
        {
            return double.NaN;
        }

        foreach (var line in File.ReadLines($"/proc/{id}/{file}"))
        {
            if (line.StartsWith(name, StringComparison.Ordinal))
            {
                return double.Parse(line.AsSpan(name.Length).Trim().ToString().Split(' ')[0], CultureInfo.InvariantCulture);
            }
        }

        throw new InvalidOperationException($"/proc/{id}/{file} has no {name}");
    }
}

/// <summary>A server that this program did not start.</summary>
/// <param name="client">Its client address.</param>
/// <param name="processId">Its local process id, to measure CPU time and memory; otherwise null.</param>
/// <param name="folder">Its local data folder, to measure disk writes; otherwise null.</param>
internal sealed class RunningServer(IPEndPoint client, int? processId, string? folder) : Target
{
    /// <inheritdoc/>
    public override string Name => Client.ToString();

    /// <inheritdoc/>
    public override IPEndPoint Client => client;

    /// <inheritdoc/>
    public override string? Folder => folder;

    /// <inheritdoc/>
    protected override int? ProcessId => processId;
}
