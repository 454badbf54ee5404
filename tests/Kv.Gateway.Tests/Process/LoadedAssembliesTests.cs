using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

[SystemTier(Suite.Operations)]
public sealed class LoadedAssembliesTests
{
    [Fact]
    public async Task A_member_without_a_bucket_does_not_load_the_SDK()
    {
        await using var server = await KvServer.StartAsync();

        var mapped = await File.ReadAllTextAsync($"/proc/{server.Id}/maps", TestContext.Current.CancellationToken);

        Assert.Contains(Path.GetFileName(KvServer.Assembly()), mapped, StringComparison.Ordinal);
        Assert.DoesNotContain("AWSSDK", mapped, StringComparison.Ordinal);
    }
}
