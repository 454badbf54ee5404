using System.Reflection;
using System.Runtime.CompilerServices;
using Kv.Testing.Processes;
using Xunit;
using Xunit.v3;

namespace Kv.Interop;

/// <summary>
/// Marks a test that needs real clients. If one is missing or only partly installed, the test is reported as not run, with the reason.
/// With <c>KV_INTEROP=required</c> it fails at once instead.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class InteropFactAttribute : FactAttribute, IBeforeAfterTestAttribute
{
    private readonly string[] _needs;

    /// <summary>Names the test's <see cref="Prerequisites"/>.</summary>
    public InteropFactAttribute(
        string need, string? another = null, string? third = null, string? fourth = null, string? fifth = null,
        [CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber)
    {
        _needs = [.. new[] { need, another, third, fourth, fifth }.OfType<string>()];

        // The limit only ends a test that hangs. The machine of tests/guest is about ten times slower.
        Timeout = Environment.GetEnvironmentVariable("KV_EMULATED") is null ? 600_000 : 6_000_000;
    }

    public void Before(MethodInfo methodUnderTest, IXunitTest test) => Prerequisites.Require(_needs);

    public void After(MethodInfo methodUnderTest, IXunitTest test)
    {
    }
}
