using System.Text;
using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Persistence;
using Akka.Serialization;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Simulation;
using Kv.Simulation.Extensions;
using Xunit;

#pragma warning disable CS0618 // the released overload must keep working

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests that simulated members have the HOCON of the test, including settings that only suit a real member.</summary>
public class SimulatedSettingsTests() : KvExtensionTest($$"""
    greeter.greeting = hello
    kv { name = production, data-dir = /var/lib/kv, akka.cluster = on }
    akka.actor {
      serializers.greeting = "{{typeof(GreetingSerializer).AssemblyQualifiedName}}"
      serialization-bindings { "{{typeof(Greeting).AssemblyQualifiedName}}" = greeting }
    }
    """)
{
    [Fact]
    public void Simulated_members_have_the_settings_and_serializers_of_the_test() => Simulate<Greeter>(
        1, static _ => Task.CompletedTask, static state => state.Get("greeting")?.Value.ToString() == $"hello by {nameof(GreetingSerializer)}");

    [Fact]
    public void A_scenario_s_settings_override_those_of_the_test() => Simulate<Greeter>(new KvScenario
    {
        Seeds = [1],
        Hocon = "greeter.greeting = hi",
        Clients = static _ => Task.CompletedTask,
        Eventually = static state => state.Get("greeting")?.Value.ToString() == $"hi by {nameof(GreetingSerializer)}",
    });

    [Fact]
    public void A_transaction_that_a_real_member_refuses_is_refused()
    {
        var scenario = new KvScenario { Seeds = [1], Clients = static store => store.CommitAsync(new KvTxn().Put("", "a")), Eventually = static _ => true };

        Assert.Contains(nameof(KvException), Assert.ThrowsAny<Exception>(() => Simulate<Greeter>(scenario)).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_same_settings_work_for_a_single_node()
    {
        var kv = await StartNodeAsync();
        kv.Subscribe(TestActor, KeyRange.Prefix("greeting"));
        Sys.ActorOf(Props.Create(() => new Greeter(kv)));
        Assert.Equal($"hello by {nameof(GreetingSerializer)}", (await ExpectMsgAsync<KvChanges>()).Items[0].Value.ToString());
    }

    [Fact]
    public void An_extension_that_needs_an_Akka_cluster_fails_with_advice()
    {
        var failed = Assert.Throws<ViolationException>(static () => Simulate<Publisher>(1, static _ => Task.CompletedTask, static _ => false));
        var lines = failed.Message.Split('\n');
        Assert.StartsWith("ConfigurationException: ", lines[0], StringComparison.Ordinal);
        Assert.Contains("KvTestCluster", lines[1], StringComparison.Ordinal);
    }

    public sealed record Greeting(string Text);

    /// <summary>A type without a binding, which only the serializer of an Akka cluster accepts.</summary>
    public sealed record Unbound(int Number);

    public sealed class GreetingSerializer(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 7001;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes($"{((Greeting)obj).Text} by {nameof(GreetingSerializer)}");

        public override object FromBinary(byte[] bytes, Type type) => new Greeting(Encoding.UTF8.GetString(bytes));
    }

    [RunsOnLeader]
    public class Greeter : ReceivePersistentActor
    {
        public Greeter(KvContext kv)
        {
            var greeting = new Greeting(Context.System.Settings.Config.GetString("greeter.greeting"));
            Command<Unbound>(unbound => Persist(unbound, _ => Self.Tell(greeting)));
            CommandAsync<Greeting>(stored =>
                kv.CommitAsync(new KvTxn().Put("greeting", Encoding.UTF8.GetString(Context.System.Serialization.Serialize(stored)))));
            Self.Tell(new Unbound(1));
        }

        public override string PersistenceId => "greeter";
    }

    public class Publisher : ReceiveActor
    {
        public Publisher() => DistributedPubSub.Get(Context.System).Mediator.Tell(new Subscribe("news", Self));
    }
}
