using System.Runtime.CompilerServices;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>
/// Marks a test that needs a small file system. Where none can be created the test is reported as not run, with the reason; with
/// <c>KV_INTEROP=required</c> it fails.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SmallDiskFactAttribute : FactAttribute
{
    /// <summary>Checks whether a small file system can be created.</summary>
    public SmallDiskFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber)
    {
        if (Environment.GetEnvironmentVariable("KV_INTEROP") != "required" && SmallDisk.Obstacle() is { } obstacle)
        {
            Skip = $"not run: {obstacle}";
        }
    }
}
