using System.Diagnostics;
using System.Globalization;
using System.Net;

namespace Kv.Testing.Processes;

/// <summary>Debian's PostgreSQL with its default settings, on an empty folder.</summary>
internal sealed class PostgresServer : IDisposable
{
    private readonly string _folder;
    private readonly Process _process;

    private PostgresServer(string folder, int port, Process process) => (_folder, Port, _process) = (folder, port, process);

    /// <summary>Its port on loopback.</summary>
    public int Port { get; }

    /// <summary>Connection string of the default database.</summary>
    public string ConnectionString =>
        string.Create(CultureInfo.InvariantCulture, $"Host={IPAddress.Loopback};Port={Port};Username=postgres;Database=postgres;Maximum Pool Size=50");

    /// <summary>Starts a server. It does not run as root, because PostgreSQL refuses that.</summary>
    /// <exception cref="InvalidOperationException">It is not installed, or did not answer within a minute.</exception>
    public static async Task<PostgresServer> StartAsync(string root)
    {
        const string Installed = "/usr/lib/postgresql";
        var programs = Directory.Exists(Installed)
            ? Directory.GetDirectories(Installed).Order(StringComparer.Ordinal).Last()
            : throw new InvalidOperationException("PostgreSQL is not installed: apt install postgresql");
        var folder = Directory.CreateDirectory(Path.Combine(root, $"kv-postgres-{Guid.NewGuid():N}")).FullName;
        string[] user = Environment.IsPrivilegedProcess ? ["--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        if (Environment.IsPrivilegedProcess)
        {
            (await Command.RunAsync("chown", ["postgres:", folder])).Succeeded();
        }

        (await Command.RunAsync(
            "setpriv", [.. user, $"{programs}/bin/initdb", "-D", $"{folder}/data", "-U", "postgres", "-A", "trust", "-E", "UTF8"])).Succeeded();
        var port = FreePorts.Next();
        var process = await StartOnOwnThreadAsync(
            [.. user, "--pdeathsig=KILL", $"{programs}/bin/postgres", "-D", $"{folder}/data", "-p", $"{port}", "-h", $"{IPAddress.Loopback}", "-k", folder]);
        _ = process.StandardError.ReadToEndAsync();
        _ = process.StandardOutput.ReadToEndAsync();
        var server = new PostgresServer(folder, port, process);
        for (var begin = Stopwatch.GetTimestamp();
            (await Command.RunAsync($"{programs}/bin/pg_isready", ["-h", $"{IPAddress.Loopback}", "-p", $"{port}"])).ExitCode != 0; await Task.Delay(100))
        {
            if (Stopwatch.GetElapsedTime(begin) > TimeSpan.FromMinutes(1))
            {
                server.Dispose();
                throw new InvalidOperationException("PostgreSQL did not answer within a minute.");
            }
        }

        return server;
    }

    /// <summary>The death signal is sent when the thread that started the process ends, and an idle pool thread ends after 20 s.</summary>
    private static Task<Process> StartOnOwnThreadAsync(string[] arguments)
    {
        var started = new TaskCompletionSource<Process>(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(() =>
        {
            var process = Command.Start("setpriv", arguments);
            var exit = process.WaitForExitAsync();
            started.SetResult(process);
            Task.WaitAny(exit);
        })
        { IsBackground = true }.Start();
        return started.Task;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
