using System.Diagnostics;

namespace Kv.Testing.Processes;

/// <summary>The output and exit code of a program.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CommandResult(int ExitCode, string Output, string Error)
{
    /// <summary>Returns standard output, or throws with the whole result if the exit code is not 0.</summary>
    public string Succeeded() => ExitCode == 0
        ? Output
        : throw new InvalidOperationException($"exit code {ExitCode}\n--- output\n{Output}\n--- error\n{Error}");
}

/// <summary>Runs a program until it ends.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Command
{
    /// <summary>Runs a program with arguments, text for standard input, and additional environment variables.</summary>
    /// <exception cref="TimeoutException">The program did not exit within the limit, which is five minutes by default.</exception>
    public static async Task<CommandResult> RunAsync(
        string program, IEnumerable<string> arguments, string? input = null, IReadOnlyDictionary<string, string>? variables = null, TimeSpan? limit = null)
    {
        var patience = limit ?? TimeSpan.FromMinutes(5);
        using var process = Start(program, arguments, variables);
        var output = process.StandardOutput.ReadToEndAsync();
        var error = process.StandardError.ReadToEndAsync();
        if (input is not null)
        {
            await process.StandardInput.WriteAsync(input);
        }

        process.StandardInput.Close();
        using var over = new CancellationTokenSource(patience);
        try
        {
            await process.WaitForExitAsync(over.Token);
            return new CommandResult(process.ExitCode, await output.WaitAsync(over.Token), await error.WaitAsync(over.Token));
        }
        catch (OperationCanceledException) when (process.HasExited)
        {
            throw new TimeoutException($"{program} {string.Join(' ', arguments)} has ended, but left a process that keeps its output open");
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"{program} {string.Join(' ', arguments)} did not end within {patience}:\n{await output}\n{await error}");
        }
    }

    /// <summary>Starts a program with all three standard streams redirected, in the given folder or the current directory.</summary>
    public static Process Start(string program, IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? variables = null, string? folder = null)
    {
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = folder ?? "",
        };
        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        foreach (var (name, value) in variables ?? new Dictionary<string, string>())
        {
            start.Environment[name] = value;
        }

        return Process.Start(start) ?? throw new InvalidOperationException($"{program} did not start.");
    }

    /// <summary>Whether a program of that name is on the path.</summary>
    public static bool Exists(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, program)));
}
