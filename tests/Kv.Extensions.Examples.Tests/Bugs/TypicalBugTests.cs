using Kv.Actors.Extensions;
using Kv.Simulation;
using Kv.Simulation.Extensions;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests.Bugs;

/// <summary>With the default settings and the obvious condition, the simulation catches each bug, and passes its correction.</summary>
[Heavy]
public sealed class TypicalBugTests
{
    private const int Inputs = 20;

    private static readonly KvScenario _scenario = new()
    {
        Clients = static members => WriteAsync(members, cancels: false),
        Eventually = static state => state.Count(Worker.Output) == Inputs,
    };

    [Fact]
    public void No_fence() => Check<NoFence>(_scenario with { Always = AreDistinct }, "FAULT the leader is deposed");

    [Fact]
    public void Compaction_ignored() => Check<CompactionIgnored>(_scenario, "no handler for KvCompacted.*FAULT compaction");

    [Fact]
    public void A_retry_that_is_not_idempotent() => Check<RetryNotIdempotent>(
        _scenario with { Always = static state => Worker.NumberOf(state.Get("total")) == state.Count(Worker.Output) },
        @"put (out/in/\d+) [^\n]*-> revision \d+\n[^\n]*FAULT the answer to this write is lost\n.*put \1 ");

    [Fact]
    public void State_only_in_memory() => Check<StateInMemory>(_scenario with { Always = AreDistinct }, "the invariant does not hold");

    [Fact]
    public void Read_then_write_without_a_condition() => Check<ReadThenWrite>(
        _scenario with
        {
            Clients = static members => WriteAsync(members, cancels: true),
            Always = static state => state.Range(Worker.Input).All(order => state.Get($"out/{order.Key}") is not { } done || done.Value.Equals(order.Value)),
        },
        "the invariant does not hold");

    [Fact]
    public void A_write_that_is_not_awaited() => Check<NotAwaited>(_scenario, "FAULT this write is lost");

    [Fact]
    public void A_subscription_that_begins_after_a_listing() => Check<ListThenSubscribe>(_scenario, "FAULT kill");

    [Fact]
    public void A_retry_that_gives_up() => Check<GivesUp>(_scenario, "FAULT this write is lost");

    [Fact]
    public void Two_transactions_instead_of_one_with_a_report_that_has_the_guilty_write()
    {
        var report = Assert.Throws<ViolationException>(static () => KvSimulation.Run<TwoSteps>(_scenario)).Message;

        var keys = report.Split("The keys at revision")[1].Split("\n\n")[0];
        var lost = Enumerable.Range(0, Inputs).Select(static i => $"in/{i:D2}").First(job => !keys.Contains($"out/{job}", StringComparison.Ordinal));
        Assert.Contains($"taken/{lost} = ", keys, StringComparison.Ordinal);
        Assert.Contains($"CLIENT if {lost} is missing", report, StringComparison.Ordinal);
        Assert.Matches($@"put (taken|out)/{lost} [^\n]*\n([^\n]*CLIENT[^\n]*\n)?[^\n]*FAULT", report);
        Assert.Matches("n. extension TwoSteps failed(?s).*started extension TwoSteps", report);
        KvSimulation.Run<TwoSteps>(_scenario with { Hocon = "fixed = true" });
    }

    [Fact]
    public void The_readme_s_test_fails_for_an_audit_trail_that_writes_outside_the_consumer_s_transaction() =>
        Assert.Throws<ViolationException>(static () => KvSimulation.Run<CarelessAuditTrail>(new KvScenario
        {
            Clients = static members => members.CommitEachSecondAsync(20, static i => new KvTxn().Put("config/color", $"shade {i}")),
            Eventually = static state => state.Count(Actors.Model.KeyRange.Prefix("audit/")) == state.Get("config/color")?.Version,
            Compacts = false,
        }));

    [Fact]
    public void A_persistent_extension_is_restarted_after_its_writes_have_failed_for_long() =>
        KvSimulation.Run<PersistentCopier>(_scenario with { Seeds = [7] });

    [Fact]
    public void The_invariant_sees_every_revision_as_it_was()
    {
        var revisions = new List<long>();
        KvSimulation.Run<StateInMemory>(_scenario with
        {
            Seeds = [1],
            Clients = static members => Task.WhenAll(Enumerable.Range(0, Inputs).Select(i => members.CommitAsync(Create($"in/{i}")))),
            Always = state =>
            {
                revisions.Add(state.Revision);
                var inputs = Enumerable.Range(0, Inputs).Count(i => state.Get($"in/{i}") is not null);
                return state.Range(Worker.Input).Count == inputs && inputs + state.Count(Worker.Output) == state.Revision - 1;
            },
        });
        Assert.Equal(Enumerable.Sequence(2L, 1 + (2 * Inputs), 1), revisions);
    }

    [Fact]
    public void A_compaction_also_overtakes_an_extension_that_does_not_wait_for_its_writes()
    {
        var scenario = _scenario with { Seeds = [3], Always = static state => state.Get(nameof(KvCompacted)) is null, Eventually = null };
        Assert.Matches("the invariant does not hold", Assert.Throws<ViolationException>(() => KvSimulation.Run<Impatient>(scenario)).Message);
    }

    [Fact]
    public void A_failure_of_the_clients_names_its_seed()
    {
        var scenario = _scenario with { Clients = static _ => Task.FromException(new FormatException("wrong")) };
        Assert.Matches("seed 1: .*wrong", Assert.Throws<ViolationException>(() => KvSimulation.Run<Impatient>(scenario)).Message);
    }

    private static bool AreDistinct(KvState state) => state.Range(Worker.Output).CountBy(static one => one.Value).All(static same => same.Value == 1);

    private static KvTxn Create(string key) => new KvTxn().IfMissing(key).Put(key, "open");

    private static async Task WriteAsync(KvSimulation members, bool cancels)
    {
        for (var i = 0; i < Inputs; i++)
        {
            await members.CommitAsync(Create($"in/{i:D2}"));
            await members.DelayAsync(TimeSpan.FromSeconds(1));
            if (cancels)
            {
                await members.CommitAsync(new KvTxn().IfMissing($"out/in/{i:D2}").Put($"in/{i:D2}", "cancelled"));
            }
        }
    }

    private static void Check<TExtension>(KvScenario scenario, string expected)
        where TExtension : Akka.Actor.ActorBase
    {
        var found = Assert.Throws<ViolationException>(() => KvSimulation.Run<TExtension>(scenario));
        TestContext.Current.TestOutputHelper!.WriteLine(found.Message);
        Assert.Matches(@"seed (\d+): .*\nTo replay it, set Seeds = \[\1\]", found.Message);
        Assert.Matches($"(?s){expected}", found.Message);
        KvSimulation.Run<TExtension>(scenario with { Hocon = "fixed = true" });
    }

    [RunsOnLeader]
    public sealed class PersistentCopier : Akka.Persistence.ReceivePersistentActor
    {
        public PersistentCopier(KvContext kv)
        {
            Command<KvChanges>(changes => Persist($"{changes.Items[0].Key}", key => RunTask(() => kv.CommitAsync(Create($"out/{key}")))));
            kv.Subscribe(Self, Worker.Input, from: 1);
        }

        public override string PersistenceId => "copier";
    }

    public sealed class CarelessAuditTrail : Akka.Actor.ReceiveActor
    {
        public CarelessAuditTrail(KvContext kv) => kv.Consume("audit", Actors.Model.KeyRange.Prefix("config/"), (change, context) =>
        {
            _ = kv.CommitAsync(new KvTxn().Put($"audit/{change.Revision}", ""));
        });
    }

    [RunsOnLeader]
    public sealed class Impatient : Akka.Actor.ReceiveActor
    {
        public Impatient(KvContext kv)
        {
            Receive<KvUpdate>(update => _ = kv.CommitAsync(Create(update.GetType().Name)));
            kv.Subscribe(Self, Worker.Input);
        }
    }
}
