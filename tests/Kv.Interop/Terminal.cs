using System.Diagnostics;
using System.Text;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>A Bash session that a test uses like a terminal: it types commands, reads their output and presses Ctrl-C.</summary>
internal sealed class Terminal : IAsyncDisposable
{
    private const int Interrupt = 2;

    /// <summary>Ctrl-C ends only the running command (status 130). Any other failure ends the session.</summary>
    private const string Setup = "set -o pipefail; trap : INT; trap 'status=$?; [ $status = 130 ] || exit $status' ERR";

    private readonly Process _shell;
    private readonly Task<string> _errors;
    private readonly StringBuilder _transcript = new();

    /// <summary>Starts the shell in its own process group, with SIGINT enabled even if the test runner ignores it.</summary>
    public Terminal(string folder, IReadOnlyDictionary<string, string> variables)
    {
        _shell = Command.Start("env", ["--default-signal=INT", "setsid", "bash"], variables, folder);
        _errors = _shell.StandardError.ReadToEndAsync();
        _shell.StandardInput.WriteLine(Setup);
    }

    /// <summary>The commands typed and the lines read so far.</summary>
    public string Transcript => _transcript.ToString();

    /// <summary>Types commands without waiting for them to finish.</summary>
    public Task TypeAsync(string commands)
    {
        _transcript.Append("$ ").AppendLine(commands);
        return _shell.StandardInput.WriteLineAsync(commands);
    }

    /// <summary>Sends SIGINT to the shell's process group, as a terminal does.</summary>
    public void PressCtrlC() => Assert.True(Signals.Send(-_shell.Id, Interrupt), $"The shell has exited:\n{Transcript}");

    /// <summary>Reads the next line of standard output.</summary>
    /// <param name="expected">The expected line, for the failure message.</param>
    public async Task<string> ReadLineAsync(string expected)
    {
        try
        {
            var line = await _shell.StandardOutput.ReadLineAsync().WaitAsync(PatientTestKit.Patience)
                ?? throw new InvalidOperationException($"A command failed before it printed \"{expected}\":\n{Transcript}{await _errors}");
            _transcript.AppendLine(line);
            return line;
        }
        catch (TimeoutException timeout)
        {
            throw new TimeoutException($"Timed out waiting for \"{expected}\":\n{Transcript}", timeout);
        }
    }

    /// <summary>Ends the session, and checks that all commands succeeded and that no output is left unread.</summary>
    public async Task ExitAsync()
    {
        await TypeAsync("exit 0");
        var unread = await _shell.StandardOutput.ReadToEndAsync().WaitAsync(PatientTestKit.Patience);
        await _shell.WaitForExitAsync().WaitAsync(PatientTestKit.Patience);
        Assert.True(_shell.ExitCode == 0 && unread.Length == 0, $"Exit code {_shell.ExitCode}:\n{Transcript}--- unread output\n{unread}{await _errors}");
    }

    /// <summary>Kills the shell and the processes that it started.</summary>
    public async ValueTask DisposeAsync()
    {
        _shell.Kill(entireProcessTree: true);
        await _shell.WaitForExitAsync();
        _shell.Dispose();
    }
}
