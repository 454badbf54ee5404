using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Starts a consumer on the keys that it wrote with release 0.5.0. <c>tests/Kv.Interop/DataFormats/make-release</c> generates the data.</summary>
[SystemTier(Suite.Core)]
public sealed class ReleasedConsumerTests
{
    /// <summary>Its position lies before the compaction, so without the key <c>quiet</c> it would record a reset.</summary>
    [Fact]
    public async Task A_consumer_continues_at_its_position_without_a_gap()
    {
        await using var member = KvServer.Prepare("a");
        var archive = Path.Combine(KvServer.Repository(), "tests", "Kv.Interop", "DataFormats", "release-0.5.0.tar.gz");
        (await Command.RunAsync("tar", ["-xzf", archive, "-C", member.Scratch, "scheduled"])).Succeeded();
        var settings = Path.Combine(member.Scratch, "member.conf");
        await File.WriteAllTextAsync(settings, $"""
            kv.extensions = ["{typeof(AuditTrail).FullName}, {typeof(AuditTrail).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        member.UseFlags($"--hocon={settings}", $"--restore-from={member.Scratch}/scheduled", "--restore-bump-revision=false");

        await member.LaunchAsync();

        await using var kv = new KvClient(
            new KvClientOptions { Endpoints = [member.Url], User = "root", Password = "change-me", Timeout = PatientTestKit.Patience });
        var trail = await Eventually.ReturnsAsync(() => kv.ListAsync(KvRange.Prefix("audit/")), static entries => entries.Count > 1);
        Assert.Equal(["Put/config/first", "Put/config/second"], trail.Select(static entry => entry.Key.ToString().Split('/', 3)[2]));
    }
}
