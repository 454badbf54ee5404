using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Simulation.Extensions;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests in virtual time which extensions are reported as stuck or failing.</summary>
public sealed class ExtensionHealthTests() : KvExtensionTest(SettingsFor(typeof(HungConsumer), typeof(HungSubscriber), typeof(Idle), typeof(Unrecoverable)))
{
    internal static string SettingsFor(params Type[] extensions) =>
        $"kv.extensions = [{string.Join(", ", extensions.Select(static type => $"\"{type.FullName}, {type.Assembly.GetName().Name}\""))}]";

    [Fact]
    public async Task A_handler_that_never_returns_is_stuck_and_lags_and_an_idle_extension_still_gets_its_receive_timeout()
    {
        var kv = await StartNodeAsync();
        await kv.CommitAsync(new KvTxn().Put("in/a", ""));

        await Eventually.HoldsAsync(() =>
        {
            Advance(TimeSpan.FromSeconds(1));
            return Metric("extension_stuck_seconds", nameof(HungConsumer)) > 60 && Metric("extension_stuck_seconds", nameof(HungSubscriber)) > 60;
        });

        Assert.InRange(Metric("extension_stuck_seconds", nameof(Idle)), 0, 30);
        Assert.True(Metric("consumer_lag_revisions", "hung") > 0);
        Assert.NotNull(kv.State.Get("timed-out"));
    }

    [Fact]
    public async Task A_persistent_extension_that_cannot_recover_is_restarted()
    {
        await StartNodeAsync();

        await Eventually.HoldsAsync(() =>
        {
            Advance(TimeSpan.FromMilliseconds(200));
            return Metric("extension_failures_total", nameof(Unrecoverable)) >= 3;
        });
    }

    private double Metric(string name, string label)
    {
        var lines = Actors.Metrics.MetricsText.Write(KvNode.Of(Sys).Metrics.Registry).Split('\n');
        var found = lines.SingleOrDefault(line => line.StartsWith($"kvactors_{name}{{", StringComparison.Ordinal) && line.Contains($"\"{label}\""));
        return found is null ? 0 : double.Parse(found.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);
    }

    public sealed class HungConsumer : ReceiveActor
    {
        public HungConsumer(KvContext kv) => kv.Consume("hung", KeyRange.Prefix("in/"), static (_, _) => new TaskCompletionSource().Task);
    }

    public sealed class HungSubscriber : ReceiveActor
    {
        public HungSubscriber(KvContext kv)
        {
            ReceiveAsync<KvChanges>(static _ => new TaskCompletionSource().Task);
            kv.Subscribe(Self, KeyRange.Prefix("in/"), from: 1);
        }
    }

    public sealed class Unrecoverable : Akka.Persistence.ReceivePersistentActor
    {
        public Unrecoverable()
        {
            Recover<string>(Throw);
            Command<string>(text => Persist(text, Throw));
            Self.Tell("stored");

            static void Throw(string text) => throw new FormatException(text);
        }

        public override string PersistenceId => "unrecoverable";
    }

    public sealed class Idle : ReceiveActor
    {
        public Idle(KvContext kv)
        {
            SetReceiveTimeout(TimeSpan.FromSeconds(20));
            Receive<ReceiveTimeout>(timeout => { _ = kv.CommitAsync(new KvTxn().Put("timed-out", "")); });
        }
    }
}
