using System.Reflection.PortableExecutable;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Tests <c>build/ReadyToRun.targets</c> with a program of one line, which takes seconds instead of minutes.</summary>
[SystemTier(Suite.Packages)]
public sealed class PublishTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-publish-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_published_output_has_the_native_code_of_the_build()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder, "small.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net{Environment.Version.Major}.0</TargetFramework>
              </PropertyGroup>
              <Import Project="{Path.Combine(Repository.Root, "build", "ReadyToRun.targets")}" />
            </Project>
            """);
        await File.WriteAllTextAsync(Path.Combine(_folder, "Program.cs"), "System.Console.WriteLine(\"hello\");");
        var published = Path.Combine(_folder, "out");
        var result = await Command.RunAsync(
            "dotnet", ["publish", _folder, "-c", "Release", "-o", published, "-nodeReuse:false"], limit: TimeSpan.FromMinutes(3));
        result.Succeeded();
        await using var file = File.OpenRead(Path.Combine(published, "small.dll"));
        using var image = new PEReader(file);
        Assert.True(image.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0, $"it is plain IL:\n{result.Output}");
        Assert.Equal("hello\n", (await Command.RunAsync("dotnet", [Path.Combine(published, "small.dll")])).Succeeded());
    }
}
