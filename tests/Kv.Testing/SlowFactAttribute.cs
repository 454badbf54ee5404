using System.Runtime.CompilerServices;
using Xunit;

namespace Kv.Testing;

/// <summary>Marks a test that runs only with <see cref="TestLength.IncludesSlow"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
[Obsolete(TestLength.LevelAllIsObsolete)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlowFactAttribute : FactAttribute
{
    /// <summary>Creates the attribute; the compiler supplies the arguments.</summary>
    public SlowFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = !TestLength.IncludesSlow;
}
