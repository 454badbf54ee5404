using System.Globalization;
using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation;
using Kv.Simulation.Extensions;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Consumers;

[Heavy]
public sealed class SimulatedConsumerTests
{
    private static readonly KeyRange _input = KeyRange.Prefix("in/"), _copies = KeyRange.Prefix("copy/");

    private static readonly KvScenario _counting = new()
    {
        Clients = static members => members.CommitEachSecondAsync(20, static i => new KvTxn().Put($"in/{i % 3}", "").Put($"in/{3 + (i % 2)}", "")),
        Always = static state => CountOf(state.Get("count")?.Value) <= PutsIn(state),
        Eventually = static state => CountOf(state.Get("count")?.Value) == PutsIn(state),
        Compacts = false,
    };

    [Fact]
    public void A_counter_on_all_members_counts_each_change_exactly_once() => KvSimulation.Run<Counter>(_counting);

    [Fact]
    public void A_copy_that_lists_after_each_gap_ends_equal_to_its_range() => KvSimulation.Run<Copier>(new KvScenario
    {
        Clients = static members => members.CommitEachSecondAsync(20, i => new KvTxn().Put($"in/{members.Next(4)}", $"{i}").Delete($"in/{4 + members.Next(2)}")
            .Put($"in/{6 + (i % 2)}", "").Delete($"in/{7 - (i % 2)}")),
        Eventually = static state => state.Range(_copies).Select(static copy => $"{copy}")
            .SequenceEqual(state.Range(_input).Select(static one => $"copy/{one}")),
    });

    [Fact]
    public void A_consumer_that_stops_at_a_gap_fails_its_scenario_with_advice()
    {
        var failure = Assert.Throws<ViolationException>(static () => KvSimulation.Run<Counter>(_counting with { Compacts = true, Seeds = [3] }));

        Assert.Matches("^ConsumerException: .*may have missed changes.*\n.*Compacts = false", failure.Message);
    }

    private static long PutsIn(KvState state) => state.Range(_input).Sum(static entry => entry.Version);

    private static long CountOf(KvBytes? stored) => stored is { } count ? long.Parse(count.Span, CultureInfo.InvariantCulture) : 0;

    public sealed class Counter : ReceiveActor
    {
        public Counter(KvContext kv) =>
            kv.Consume("count", _input, static async (_, context) => context.Put("count", $"{CountOf(await context.GetAsync("count")) + 1}"));
    }

    [RunsOnLeader]
    public sealed class Copier : ReceiveActor
    {
        public Copier(KvContext kv) => kv.Consume("copy", _input, Copy, new KvConsumerOptions { ListAfterGap = true });

        private static void Copy(KvConsumerChange change, KvConsumerContext context)
        {
            switch (change.Kind)
            {
                case KvConsumerChangeKind.Reset:
                    context.Delete(_copies);
                    break;
                case KvConsumerChangeKind.Delete:
                    context.Delete($"copy/{change.Key}");
                    break;
                default:
                    context.Put($"copy/{change.Key}", change.Value);
                    break;
            }
        }
    }
}
