using System.Diagnostics;

namespace Kv.Shop.Example;

/// <summary>The three members as processes of this program, with their data in a temporary folder. They end with it.</summary>
internal sealed class MemberProcesses : IDisposable
{
    /// <summary>Number of members.</summary>
    public const int Count = 3;

    private readonly Lock _gate = new();
    private readonly Process?[] _processes = new Process?[Count];
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-shop-");
    private readonly int _port;
    private bool _isClosing;

    /// <summary>Starts them.</summary>
    public MemberProcesses(int port)
    {
        _port = port;
        for (var number = 1; number <= Count; number++)
        {
            Start(number);
        }
    }

    /// <summary>The address of a member's web server.</summary>
    public string UrlOf(int number) => $"http://127.0.0.1:{_port + number}";

    /// <summary>The id of a member's process; null when it has ended.</summary>
    public int? IdOf(int number)
    {
        lock (_gate)
        {
            return _processes[number - 1] is { HasExited: false } running ? running.Id : null;
        }
    }

    /// <summary>Starts a member, unless it runs.</summary>
    public void Start(int number)
    {
        lock (_gate)
        {
            if (_processes[number - 1] is { HasExited: false })
            {
                return;
            }

            if (_isClosing)
            {
                return;
            }

            var program = Environment.ProcessPath!;
            string[] self = Path.GetFileNameWithoutExtension(program) == "dotnet" ? [typeof(MemberProcesses).Assembly.Location] : [];
            _processes[number - 1]?.Dispose();
            var process = _processes[number - 1] = Process.Start(
                new ProcessStartInfo(program, [.. self, $"{number}", $"{_port}", _folder.FullName]) { RedirectStandardInput = true })!;
            process.Exited += (_, _) => StartIfItLeft(number, process);
            process.EnableRaisingEvents = true;                // set last, because the process may have exited already
        }
    }

    /// <summary>Restarts a member as a service manager would. A member whose node had to leave the Akka cluster exits with code 1.</summary>
    private void StartIfItLeft(int number, Process process)
    {
        lock (_gate)
        {
            if (!_isClosing && process == _processes[number - 1] && process.ExitCode == 1)
            {
                Start(number);
            }
        }
    }

    /// <summary>Ends a member as kill -9 does.</summary>
    public void Kill(int number)
    {
        lock (_gate)
        {
            _processes[number - 1]?.Kill();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosing = true;
        }

        foreach (var process in _processes.OfType<Process>())
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _folder.Delete(recursive: true);
    }
}
