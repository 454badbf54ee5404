using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation;
using Kv.Simulation.Extensions;
using Xunit;

#pragma warning disable CS0618 // the released overload must keep working

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests the output of failed tests of extensions.</summary>
public class FailureOutputTests : KvExtensionTest
{
    [Fact]
    public void A_failed_simulation_shows_the_extensions_exception()
    {
        var failed = Assert.Throws<ViolationException>(static () => Simulate<Thrower>(
            1, static members => members.CommitAsync(new KvTxn().Put("data/a", "1")), static state => state.Count(KeyRange.Prefix("never/")) > 0));
        Assert.StartsWith("InvalidOperationException: the handler fails\n", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_scenario_that_awaits_real_time_fails_with_an_explanation()
    {
        var failed = Assert.Throws<ViolationException>(static () => Simulate<AuditTrail>(
            1,
            static async members =>
            {
                // Without forced yielding, a delay that has already ended would continue on the simulation's thread.
                await Task.Delay(1).ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
                await members.CommitAsync(new KvTxn().Put("config/a", "1"));
            },
            static state => true));
        Assert.Contains("code ran on another thread", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_actors_exception_is_in_the_output_of_its_test()
    {
        var kv = await StartNodeAsync();
        Sys.EventStream.Subscribe(TestActor, typeof(Akka.Event.Error));
        // It has subscribed.
        await Sys.ActorOf(Props.Create(() => new Thrower(kv))).Ask<ActorIdentity>(new Identify(0), TestContext.Current.CancellationToken);
        await kv.CommitAsync(new KvTxn().Put("data/a", "1"));
        await ExpectMsgAsync<Akka.Event.Error>();
        await UntilAsync(static () => TestContext.Current.TestOutputHelper!.Output.Contains("the handler fails", StringComparison.Ordinal));
    }

    public class Thrower : ReceiveActor
    {
        public Thrower(KvContext kv)
        {
            Receive<KvChanges>(static _ => throw new InvalidOperationException("the handler fails"));
            kv.Subscribe(Self, KeyRange.Prefix("data/"));
        }
    }
}
