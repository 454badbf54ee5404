using Kv.Testing.Processes;
using Xunit;

namespace Kv.Testing.Tests.Processes;

[SystemTier(Suite.Core)]
public sealed class PrerequisitesTests
{
    [Fact]
    public void A_program_on_the_path_is_no_obstacle() => Assert.Null(Prerequisites.Obstacle("sh"));

    [Fact]
    public void The_first_missing_program_is_named() => Assert.Equal("kv-absent is not installed", Prerequisites.Obstacle("sh", "kv-absent", "kv-absent-too"));

    [Fact]
    public void A_module_that_cannot_be_imported_is_named() =>
        Assert.StartsWith("Python's kv_absent cannot be imported", Prerequisites.Obstacle("python:kv_absent"), StringComparison.Ordinal);
}
