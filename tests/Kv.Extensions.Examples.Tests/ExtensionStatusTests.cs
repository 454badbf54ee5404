using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

[SystemTier(Suite.Dotnet)]
public sealed class ExtensionStatusTests
{
    [Fact]
    public async Task Status_names_an_extension_that_keeps_failing_and_one_that_is_stuck()
    {
        await using var server = KvServer.Prepare("default");
        var settings = Path.Combine(server.Scratch, "extensions.conf");
        await File.WriteAllTextAsync(settings, $"""
            {ExtensionHealthTests.SettingsFor(typeof(Failing), typeof(ExtensionHealthTests.HungConsumer), typeof(AuditTrail))}
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            """);
        server.UseFlags("--hocon", settings);
        await server.LaunchAsync();
        await using var kv = new KvClient(server.Url);
        await kv.PutAsync("in/a", "");

        var status = await Eventually.ReturnsAsync(StatusAsync, static run => run.Output.Contains("extension-stuck", StringComparison.Ordinal));

        var words = string.Join(' ', status.Output.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(3, status.ExitCode);
        Assert.Contains("The extension HungConsumer has been stuck on default", words, StringComparison.Ordinal);
        Assert.Contains("The extension Failing has failed again and again on default", words, StringComparison.Ordinal);
        Assert.Matches(@"fails at the change of in/a at revision \d+: planted", words);
        Assert.Contains("HungConsumer: The consumer \"hung\" is stuck", words, StringComparison.Ordinal);
        await server.LogHasAsync("is stuck: it has not committed the changes from revision");

        Task<CommandResult> StatusAsync() => Command.RunAsync(KvServer.Host, [KvServer.Assembly(), "status", $"--endpoints={server.Url}"]);
    }

    public sealed class Failing : ReceiveActor
    {
        public Failing(KvContext kv) => kv.Consume("failing", KeyRange.Prefix("in/"), static (_, _) => Task.FromException(new FormatException("planted")));
    }
}
