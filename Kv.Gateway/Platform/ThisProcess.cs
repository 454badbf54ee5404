using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Kv.Gateway.Platform;

/// <summary>Operations on this process that each system does in its own way.</summary>
internal static partial class ThisProcess
{
    private const int StandardError = 2;

    /// <summary>Whether a person reads standard error at a shell's prompt.</summary>
    public static bool IsAtPrompt => OperatingSystem.IsWindows() ? !Console.IsErrorRedirected : Libc.IsAtPrompt(StandardError);

    /// <summary>Whether the terminal shows colours. The classic console of Windows would print their escape sequences.</summary>
    public static bool ShowsColours =>
        !OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("NO_COLOR") is null or "" && Environment.GetEnvironmentVariable("TERM") != "dumb";

    /// <summary>Prepares the process for running a member.</summary>
    public static void Prepare()
    {
        if (OperatingSystem.IsWindows())
        {
            _ = SetTimerResolution(milliseconds: 1);           // the default of 16 ms would delay group commits
        }
        else if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME")))
        {
            Environment.SetEnvironmentVariable("HOME", "/");   // .NET needs it to find certificates, and a container's user may have none
        }
    }

    /// <summary>Ends the process at once.</summary>
    public static void EndWith(int exitCode)
    {
        if (OperatingSystem.IsWindows())
        {
            Environment.Exit(exitCode);
        }
        else
        {
            Libc.EndWith(exitCode);
        }
    }

    [SupportedOSPlatform("windows")]
    [LibraryImport("winmm.dll", EntryPoint = "timeBeginPeriod")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial uint SetTimerResolution(uint milliseconds);
}
