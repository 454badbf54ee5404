using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Compares all public types with the latest release. The files <c>PublicApi.txt</c> list only those that are meant for users.</summary>
[SystemTier(Suite.Core)]
public sealed class ApiCompatTests
{
    [Fact]
    public async Task The_packages_of_the_server_are_compatible()
    {
        var released = await ReleasedBuild.AssemblyAsync(ReleasedBuild.Latest);

        await AssertCompatibleAsync(released, "Kv.Persistence Kv.Actors Kv.Gateway");
    }

    private static async Task AssertCompatibleAsync(string releasedAssembly, string names)
    {
        var project = Path.Combine(KvServer.Repository(), "build", "ApiCompat.proj");
        string[] properties = [$"-p:Released={Path.GetDirectoryName(releasedAssembly)}", $"-p:Current={AppContext.BaseDirectory}", $"-p:Names={names}"];
        var result = await Command.RunAsync("dotnet", ["msbuild", project, "-t:Compare", .. properties], limit: TimeSpan.FromMinutes(10));
        Assert.True(result.ExitCode == 0, result.Output);
    }

    /// <summary>These need a second build of the release: that of this project, which references all packages.</summary>
    [SystemTier(Suite.Releases)]
    public sealed class Libraries
    {
        [Fact]
        public async Task The_other_packages_are_compatible()
        {
            var released = await ReleasedBuild.ProjectAsync(ReleasedBuild.Latest, "tests/Kv.Client.Tests");

            await AssertCompatibleAsync(released, "Kv.Client Kv.Client.Akka Kv.Client.Testing Kv.Hosting Kv.Aspire.Hosting Kv.Testing Kv.Simulation");
        }
    }
}
